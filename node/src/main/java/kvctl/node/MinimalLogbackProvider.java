package kvctl.node;

import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.util.LogbackMDCAdapter;
import org.slf4j.ILoggerFactory;
import org.slf4j.IMarkerFactory;
import org.slf4j.LoggerFactory;
import org.slf4j.helpers.BasicMarkerFactory;
import org.slf4j.spi.MDCAdapter;
import org.slf4j.spi.SLF4JServiceProvider;

/**
 * An SLF4J provider that starts Logback without automatic configuration. Logback's search for a configuration takes a
 * tenth of a node's startup time, and {@link NodeLogging} would discard the result anyway. The class is public because
 * SLF4J instantiates it.
 */
public final class MinimalLogbackProvider implements SLF4JServiceProvider {
    private final LoggerContext context = new LoggerContext();
    private final IMarkerFactory markerFactory = new BasicMarkerFactory();
    private final MDCAdapter mdc = new LogbackMDCAdapter();

    /**
     * Selects this provider and returns the logger context of the process. If a logger was requested earlier, SLF4J is
     * already initialized and Logback's default context is returned.
     */
    static LoggerContext initLoggerContext() {
        System.setProperty(LoggerFactory.PROVIDER_PROPERTY_KEY, MinimalLogbackProvider.class.getName());
        // Lower SLF4J's verbosity, or it would report the selected provider on stderr.
        System.setProperty("slf4j.internal.verbosity", "WARN");
        return (LoggerContext) LoggerFactory.getILoggerFactory();
    }

    @Override
    public void initialize() {
        context.setMDCAdapter(mdc);
        context.start();
    }

    @Override
    public ILoggerFactory getLoggerFactory() {
        return context;
    }

    @Override
    public IMarkerFactory getMarkerFactory() {
        return markerFactory;
    }

    @Override
    public MDCAdapter getMDCAdapter() {
        return mdc;
    }

    @Override
    public String getRequestedApiVersion() {
        return "2.0.99";
    }
}
