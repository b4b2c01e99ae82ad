package kvctl.node;

import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.TRUNCATE_EXISTING;
import static java.nio.file.StandardOpenOption.WRITE;

import ch.qos.logback.classic.AsyncAppender;
import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.spi.ThrowableProxyUtil;
import ch.qos.logback.core.Appender;
import ch.qos.logback.core.ConsoleAppender;
import ch.qos.logback.core.LayoutBase;
import ch.qos.logback.core.encoder.LayoutWrappingEncoder;
import ch.qos.logback.core.rolling.FixedWindowRollingPolicy;
import ch.qos.logback.core.rolling.RollingFileAppender;
import ch.qos.logback.core.rolling.SizeBasedTriggeringPolicy;
import ch.qos.logback.core.util.FileSize;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.LocalDateTime;
import java.time.ZoneOffset;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/**
 * Configures a node's logging. Output goes either to standard output, as service managers expect, or to
 * {@code node.log} in a directory, rotated over at most three files of 10 MB. A dedicated thread writes the lines. If
 * it falls behind, lines are dropped so that callers never block (HAZARDS C12).
 */
final class NodeLogging {
    static final int MAX_JVM_OUTPUT_BYTES = 10 << 20;

    private static final int MAX_QUEUED_LINES = 1024;

    private NodeLogging() {}

    /**
     * Configures logging, replacing any existing configuration.
     *
     * @param directory the log directory, or null to log to standard output
     */
    static void configure(@Nullable Path directory) {
        configure(directory, "System.out");
    }

    /** Sends the log to standard error, for a process whose standard output carries results. */
    static void configureStandardError() {
        configure(null, "System.err");
    }

    /** Discards all lines, unless logging has been configured before. */
    static void disable() {
        MinimalLogbackProvider.initLoggerContext();
    }

    private static void configure(@Nullable Path directory, String consoleTarget) {
        LoggerContext context = MinimalLogbackProvider.initLoggerContext();
        context.reset();

        LayoutWrappingEncoder<ILoggingEvent> encoder = new LayoutWrappingEncoder<>();
        encoder.setContext(context);
        encoder.setCharset(StandardCharsets.UTF_8);
        encoder.setLayout(new LineLayout());
        encoder.start();

        AsyncAppender async = new AsyncAppender();
        async.setContext(context);
        async.setQueueSize(MAX_QUEUED_LINES);
        async.setNeverBlock(true);
        async.setDiscardingThreshold(0);
        async.addAppender(
                directory == null
                        ? createConsoleAppender(context, encoder, consoleTarget)
                        : createFileAppender(context, encoder, directory));
        async.start();

        Logger root = context.getLogger(org.slf4j.Logger.ROOT_LOGGER_NAME);
        root.setLevel(Level.WARN);
        root.addAppender(async);
        context.getLogger("kvctl").setLevel(Level.INFO);
    }

    /** Formats the time, the level and the message. Logback's pattern layout would load 200 classes for that. */
    private static final class LineLayout extends LayoutBase<ILoggingEvent> {
        @Override
        public String doLayout(ILoggingEvent event) {
            long ms = event.getTimeStamp();
            // The extra nanosecond keeps toString from omitting zeros.
            String time = LocalDateTime.ofEpochSecond(ms / 1000, (int) (ms % 1000) * 1_000_000 + 1, ZoneOffset.UTC)
                    .toString();
            String line = time.substring(0, time.length() - 6) + "Z " + (event.getLevel() + " ").substring(0, 5) + " "
                    + event.getFormattedMessage() + "\n";
            // Xodus reports corrupt files, for which the message is sufficient.
            return event.getThrowableProxy() == null || event.getLoggerName().startsWith("jetbrains.exodus")
                    ? line
                    : line + ThrowableProxyUtil.asString(event.getThrowableProxy());
        }
    }

    private static Appender<ILoggingEvent> createConsoleAppender(
            LoggerContext context, LayoutWrappingEncoder<ILoggingEvent> encoder, String target) {
        ConsoleAppender<ILoggingEvent> appender = new ConsoleAppender<>();
        appender.setTarget(target);
        appender.setContext(context);
        appender.setEncoder(encoder);
        appender.start();
        return appender;
    }

    private static Appender<ILoggingEvent> createFileAppender(
            LoggerContext context, LayoutWrappingEncoder<ILoggingEvent> encoder, Path directory) {
        RollingFileAppender<ILoggingEvent> appender = new RollingFileAppender<>();
        appender.setContext(context);
        appender.setFile(directory.resolve("node.log").toString());
        appender.setEncoder(encoder);

        FixedWindowRollingPolicy rollingPolicy = new FixedWindowRollingPolicy();
        rollingPolicy.setContext(context);
        rollingPolicy.setParent(appender);
        rollingPolicy.setFileNamePattern(directory.resolve("node.%i.log").toString());
        rollingPolicy.setMinIndex(1);
        rollingPolicy.setMaxIndex(2);
        rollingPolicy.start();
        SizeBasedTriggeringPolicy<ILoggingEvent> triggeringPolicy = new SizeBasedTriggeringPolicy<>();
        triggeringPolicy.setContext(context);
        triggeringPolicy.setMaxFileSize(FileSize.valueOf("10MB"));
        triggeringPolicy.start();
        appender.setRollingPolicy(rollingPolicy);
        appender.setTriggeringPolicy(triggeringPolicy);
        appender.start();
        return appender;
    }

    /**
     * Rotates {@code node.out}, to which the launcher of a local cluster redirects the JVM's own output, if the file
     * exceeds its limit. The JVM cannot reopen its output, so the end of the file is copied to {@code node.1.out}, and
     * the file is truncated. Output that is written between those two steps is lost.
     */
    static void rotateJvmOutput(Path directory) {
        Path file = directory.resolve("node.out");
        if (file.toFile().length() <= MAX_JVM_OUTPUT_BYTES) {
            return;
        }
        try (FileChannel current = FileChannel.open(file, READ, WRITE)) {
            try (FileChannel previous =
                    FileChannel.open(directory.resolve("node.1.out"), CREATE, WRITE, TRUNCATE_EXISTING)) {
                current.transferTo(Math.max(0, current.size() - MAX_JVM_OUTPUT_BYTES), MAX_JVM_OUTPUT_BYTES, previous);
            } finally {
                current.truncate(0); // This also frees the space if the disk is too full for the copy.
            }
        } catch (IOException e) {
            // The node works without the rotation, and a warning would be repeated on every call.
        }
    }

    /** Flushes the queued log lines, waiting at most one second, and closes the log. */
    static void close() {
        ((LoggerContext) LoggerFactory.getILoggerFactory()).stop();
    }
}
