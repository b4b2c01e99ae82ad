package kvctl.e2e;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Path;
import java.util.Map;
import java.util.random.RandomGenerator;

/**
 * Runs command lines of a jar in this process, which takes a tenth of what a Java machine for each takes. The classes are the
 * jar's own: none is shared with the tests, and the nodes that a command starts run from the jar.
 */
final class ShippedJar {
    private final ClassLoader classes;
    private final Method caught;
    private final Method run;

    ShippedJar(Path jar) {
        RandomGenerator.getDefault(); // Java looks for its generators once, by what the first thread to ask can see.
        try {
            classes = new URLClassLoader(
                    "shipped", new URL[] {jar.toUri().toURL()}, ClassLoader.getPlatformClassLoader());
            Class<?> console = classes.loadClass("kvctl.cli.core.output.Console");
            caught = console.getMethod("caught", OutputStream.class, OutputStream.class, Map.class);
            run = classes.loadClass("kvctl.cli.Main").getMethod("run", console, String[].class);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException(e);
        }
    }

    /** @param environment all of it; this process's own is not looked at */
    Kvctl.Ran run(Map<String, String> environment, String... words) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        ByteArrayOutputStream err = new ByteArrayOutputStream();
        Thread thread = Thread.currentThread();
        ClassLoader before = thread.getContextClassLoader();
        thread.setContextClassLoader(classes);
        try {
            int code = (int) run.invoke(null, caught.invoke(null, out, err, environment), words);
            return new Kvctl.Ran(code, out.toString(UTF_8), err.toString(UTF_8));
        } catch (InvocationTargetException e) {
            throw new AssertionError(String.join(" ", words) + "\n" + err.toString(UTF_8), e.getCause());
        } catch (IllegalAccessException e) {
            throw new IllegalStateException(e);
        } finally {
            thread.setContextClassLoader(before);
        }
    }
}
