package kvctl.node;

import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.lang.ref.Reference;
import java.lang.reflect.Array;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;

/**
 * Measures the objects that are reachable from some roots, and attributes each to the last field of a kvctl class on
 * its shortest path. Unlike the size of the whole heap, the result names the field that leaks, and does not depend on
 * the garbage collector or on other tests in the JVM. The objects may change meanwhile, so a result is approximate.
 */
final class RetainedHeap {
    /** The number of objects that a field retains, and their estimated size. */
    record Usage(long objects, long bytes) {
        static final Usage NONE = new Usage(0, 0);

        Usage plus(Usage other) {
            return new Usage(objects + other.objects, bytes + other.bytes);
        }
    }

    private record Visit(Object object, String owner) {}

    /** A reference field. {@code name} is null unless a kvctl class declares the field. */
    private record Edge(String name, UnaryOperator<Object> reader) {}

    private record Layout(long bytes, List<Edge> edges) {}

    private static final int HEADER_BYTES = 16;
    private static final Map<Class<?>, Integer> BYTES_BY_TYPE =
            Map.of(byte.class, 1, boolean.class, 1, short.class, 2, char.class, 2, long.class, 8, double.class, 8);

    private final Pattern excluded;
    private final Map<Class<?>, Layout> layouts = new HashMap<>();

    /** Creates a meter that skips the classes and the {@code Class.field} names that contain a match of a pattern. */
    RetainedHeap(Pattern excluded) {
        this.excluded = excluded;
    }

    /** Returns the usage of each field, by {@code Class.field}. */
    Map<String, Usage> measure(List<?> roots) {
        Map<String, Usage> usage = new TreeMap<>();
        Set<Object> seen = Collections.newSetFromMap(new IdentityHashMap<>());
        ArrayDeque<Visit> queue = new ArrayDeque<>();
        roots.forEach(root -> queue.add(new Visit(root, "roots")));
        for (Visit visit = queue.poll(); visit != null; visit = queue.poll()) {
            Object object = visit.object;
            Layout layout = object == null ? null : layouts.computeIfAbsent(object.getClass(), this::layoutOf);
            if (layout == null || layout.bytes == 0 || !seen.add(object)) {
                continue;
            }
            Class<?> element = object.getClass().getComponentType();
            long arrayBytes = element == null ? 0 : Array.getLength(object) * bytesOf(element);
            usage.merge(visit.owner, new Usage(1, layout.bytes + arrayBytes), Usage::plus);
            if (object instanceof Object[] array) {
                for (Object each : array) {
                    queue.add(new Visit(each, visit.owner));
                }
            }
            for (Edge edge : layout.edges) {
                queue.add(new Visit(edge.reader.apply(object), edge.name == null ? visit.owner : edge.name));
            }
        }
        return usage;
    }

    private static long bytesOf(Class<?> type) {
        return BYTES_BY_TYPE.getOrDefault(type, 4);
    }

    /** Returns the layout of a class, which has a size of 0 if its instances are skipped. */
    private Layout layoutOf(Class<?> type) {
        boolean leadsToWholeJvm = List.of(
                        Class.class, ClassLoader.class, Module.class, Thread.class, ThreadGroup.class, Reference.class)
                .stream()
                .anyMatch(each -> each.isAssignableFrom(type));
        if (leadsToWholeJvm || excluded.matcher(type.getName()).find()) {
            return new Layout(0, List.of());
        }
        long bytes = HEADER_BYTES;
        List<Edge> edges = new ArrayList<>();
        for (Class<?> owner = type; owner != null; owner = owner.getSuperclass()) {
            for (Field field : owner.getDeclaredFields()) {
                String name = owner.getName() + "." + field.getName();
                if (!Modifier.isStatic(field.getModifiers())) {
                    bytes += bytesOf(field.getType());
                    if (!field.getType().isPrimitive()
                            && !excluded.matcher(name).find()) {
                        edges.add(new Edge(
                                name.startsWith("kvctl.") && !owner.isHidden() ? name : null, readerOf(field)));
                    }
                }
            }
        }
        return new Layout(bytes, edges);
    }

    private static UnaryOperator<Object> readerOf(Field field) {
        boolean isAccessible = field.trySetAccessible();
        if (!isAccessible
                && (field.getDeclaringClass().isHidden()
                        || field.getDeclaringClass().isRecord())) {
            return object -> null;
        }
        try {
            MethodHandle getter = isAccessible ? MethodHandles.lookup().unreflectGetter(field) : unsafeGetterOf(field);
            return object -> {
                try {
                    return getter.invoke(object);
                } catch (Throwable e) {
                    throw new AssertionError(e);
                }
            };
        } catch (ReflectiveOperationException e) {
            throw new AssertionError(e);
        }
    }

    /** Returns a getter for a field of a JDK class, such as the array of a collection, which reflection cannot read. */
    private static MethodHandle unsafeGetterOf(Field field) throws ReflectiveOperationException {
        Class<?> type = Class.forName("sun.misc.Unsafe");
        Field instance = type.getDeclaredField("theUnsafe");
        instance.setAccessible(true);
        Object unsafe = instance.get(null);
        Object offset = type.getMethod("objectFieldOffset", Field.class).invoke(unsafe, field);
        MethodHandle getObject =
                MethodHandles.lookup().unreflect(type.getMethod("getObject", Object.class, long.class));
        return MethodHandles.insertArguments(getObject.bindTo(unsafe), 1, offset);
    }
}
