package kvctl.node.mutants;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * A class loader that loads its own copy of all kvctl classes and replaces some of them with mutated bytecode. All
 * other classes are shared with the test. Thread-safe, like every class loader.
 */
public final class MutantClassLoader extends ClassLoader {
    private static final String PACKAGE_PREFIX = "kvctl.";

    /** Cache of the unmodified bytecode from the class path, keyed by class name and shared by all instances. */
    private static final Map<String, byte[]> ORIGINAL_BYTECODE = new ConcurrentHashMap<>();

    private final Map<String, byte[]> mutatedClasses;

    /**
     * Creates a class loader with the given replacement classes.
     *
     * @param mutatedClasses bytecode to use instead of that on the class path, keyed by class name
     */
    public MutantClassLoader(Map<String, byte[]> mutatedClasses) {
        super(MutantClassLoader.class.getClassLoader());
        this.mutatedClasses = Map.copyOf(mutatedClasses);
    }

    @Override
    protected Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
        if (!name.startsWith(PACKAGE_PREFIX)) {
            return super.loadClass(name, resolve);
        }
        synchronized (getClassLoadingLock(name)) {
            Class<?> loaded = findLoadedClass(name);
            return loaded == null ? findClass(name) : loaded;
        }
    }

    @Override
    protected Class<?> findClass(String name) throws ClassNotFoundException {
        byte[] bytes = mutatedClasses.get(name);
        if (bytes == null) {
            bytes = ORIGINAL_BYTECODE.computeIfAbsent(name, this::readOriginalBytecode);
        }
        if (bytes == null) {
            throw new ClassNotFoundException(name);
        }
        return defineClass(name, bytes, 0, bytes.length);
    }

    private byte[] readOriginalBytecode(String name) {
        try (InputStream in = getParent().getResourceAsStream(name.replace('.', '/') + ".class")) {
            return in == null ? null : in.readAllBytes();
        } catch (IOException e) {
            throw new UncheckedIOException("can't read " + name, e);
        }
    }
}
