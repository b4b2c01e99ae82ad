package kvctl.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Constructor;
import java.lang.reflect.Executable;
import java.lang.reflect.Field;
import java.lang.reflect.GenericArrayType;
import java.lang.reflect.Member;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.lang.reflect.WildcardType;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import kvctl.ReleasedNames;
import kvctl.node.topology.TopologyException;
import kvctl.protocol.Hello;
import kvctl.protocol.Internal;
import kvctl.text.UserException;
import org.junit.jupiter.api.Test;

/**
 * Checks that programs written against a release still compile and link. The API consists of the public types of {@code
 * kvctl.client}, {@code kvctl.check}, {@code kvctl.cluster} and {@code kvctl.cluster.junit}, and transitively of all
 * types that they expose or throw. An {@link Internal} type or member belongs to it only if it is already pinned.
 */
final class ReleasedApiTest {
    private static final Pattern API_PACKAGE =
            Pattern.compile("(?m)^package kvctl\\.(client|check|cluster|cluster\\.junit);");

    /** The erased signatures of each type's public members, as client class files refer to them. */
    private final Map<String, Set<String>> listing = new HashMap<>();

    private Map<String, Set<String>> released = Map.of();

    @Test
    void releasedTypesKeepTheirMembers() throws Exception {
        ReleasedNames api = new ReleasedNames("released-api.txt");
        released = api.releasedNamesBySection();
        ProductionSources.classesWithSourceMatching(API_PACKAGE).forEach(this::addTypesToApiListing);
        // Add these exceptions to the API listing explicitly: they are unchecked, so they do not appear in any method
        // signature.
        addTypesToApiListing(UserException.class, TopologyException.class);
        listing.forEach(api::recordNamesInCurrentBuild);
        api.assertNoneRemoved();
    }

    @Test
    void internalMembersAndTheTypesThatOnlyTheyExposeAreNotPinned() {
        addTypesToApiListing(Example.class, Hello.class);

        assertThat(listing).isEqualTo(Map.of(Example.class.getName(), Set.of("size() int")));
    }

    @Test
    void releasedNamesStayPinnedWhenTheyAreMarkedInternal() {
        released = Map.of(
                Example.class.getName(), Set.of("detail() " + Detail.class.getName()),
                Hello.class.getName(), Set.of("VERSION int"));

        addTypesToApiListing(Example.class, Hello.class);

        assertThat(listing.get(Example.class.getName())).containsAll(released.get(Example.class.getName()));
        assertThat(listing.get(Hello.class.getName()))
                .filteredOn(name -> !name.startsWith("components"))
                .containsExactlyInAnyOrder("VERSION int", "is java.lang.Record");
        assertThat(listing).containsKey(Detail.class.getName());
    }

    @Test
    void recordThatGainsAComponentLosesAPinnedNameAlthoughItKeepsItsConstructor() {
        addTypesToApiListing(Point.class, ExtendedPoint.class);

        assertThat(listing.get(Point.class.getName())).contains("new(int, int)", "components (int y, int x)");
        assertThat(listing.get(ExtendedPoint.class.getName()))
                .contains("new(int, int)")
                .doesNotContain("components (int y, int x)");
    }

    public record Point(int y, int x) {}

    public record ExtendedPoint(int y, int x, @Internal int z) {
        public ExtendedPoint(int y, int x) {
            this(y, x, 0);
        }
    }

    public interface Example {
        int size();

        @Internal
        Detail detail();

        @Internal
        interface Nested {}
    }

    public interface Detail {}

    /** Adds to the API listing every public kvctl class among the given types and their type arguments. */
    private void addTypesToApiListing(Type... types) {
        for (Type type : types) {
            if (type instanceof ParameterizedType generic) {
                addTypesToApiListing(generic.getRawType());
                addTypesToApiListing(generic.getActualTypeArguments());
            } else if (type instanceof WildcardType wildcard) {
                addTypesToApiListing(wildcard.getUpperBounds());
                addTypesToApiListing(wildcard.getLowerBounds());
            } else if (type instanceof GenericArrayType array) {
                addTypesToApiListing(array.getGenericComponentType());
            } else if (type instanceof Class<?> array && array.isArray()) {
                addTypesToApiListing(array.getComponentType());
            } else if (type instanceof Class<?> rawClass
                    && isKvctlClass(rawClass)
                    && isApi(rawClass)
                    && listing.putIfAbsent(rawClass.getName(), new HashSet<>()) == null) {
                addSupertypesAndNestedTypes(rawClass);
                addMembers(rawClass);
                addRecordComponents(rawClass);
            }
        }
    }

    private void addSupertypesAndNestedTypes(Class<?> type) {
        addTypesToApiListing(type.getGenericSuperclass());
        addTypesToApiListing(type.getGenericInterfaces());
        addTypesToApiListing(type.getClasses());
        if (type.isSealed()) {
            addTypesToApiListing(type.getPermittedSubclasses());
        }
        Stream.concat(Stream.ofNullable(type.getSuperclass()), Arrays.stream(type.getInterfaces()))
                .filter(supertype -> supertype != Object.class && isApi(supertype))
                .forEach(supertype -> listing.get(type.getName()).add("is " + supertype.getTypeName()));
    }

    /** Adds all components as one name, because a record pattern stops compiling if one is added or moved. */
    private void addRecordComponents(Class<?> type) {
        if (type.isRecord()) {
            listing.get(type.getName())
                    .add(Arrays.stream(type.getRecordComponents())
                            .map(component -> component.getType().getTypeName() + " " + component.getName())
                            .collect(Collectors.joining(", ", "components (", ")")));
        }
    }

    private void addMembers(Class<?> type) {
        for (Field field : type.getFields()) {
            if (addSignature(
                    type, field, field.getName() + " " + field.getType().getTypeName())) {
                addTypesToApiListing(field.getGenericType());
            }
        }
        for (Constructor<?> constructor : type.getConstructors()) {
            addExecutable(type, constructor, "new", "");
        }
        for (Method method : type.getMethods()) {
            if (isKvctlClass(method.getDeclaringClass()) && !method.isBridge()) {
                String name = (Modifier.isStatic(method.getModifiers()) ? "static " : "") + method.getName();
                if (addExecutable(
                        type, method, name, " " + method.getReturnType().getTypeName())) {
                    addTypesToApiListing(method.getGenericReturnType());
                }
            }
        }
    }

    private boolean addExecutable(Class<?> type, Executable executable, String name, String result) {
        String call = Arrays.stream(executable.getParameterTypes())
                .map(Class::getTypeName)
                .collect(Collectors.joining(", ", name + "(", ")"));
        if (!addSignature(type, executable, call + result)) {
            return false;
        }
        addTypesToApiListing(executable.getGenericParameterTypes());
        addTypesToApiListing(executable.getGenericExceptionTypes());
        for (Class<?> exception : executable.getExceptionTypes()) {
            listing.get(type.getName()).add(call + " throws " + exception.getTypeName());
        }
        return true;
    }

    /** Adds the member's signature and returns true, unless the member is internal and was never released. */
    private <M extends Member & AnnotatedElement> boolean addSignature(Class<?> type, M member, String signature) {
        boolean isInternal = member.isAnnotationPresent(Internal.class) || isInternal(member.getDeclaringClass());
        if (isInternal && !released.getOrDefault(type.getName(), Set.of()).contains(signature)) {
            return false;
        }
        listing.get(type.getName()).add(signature);
        return true;
    }

    private boolean isApi(Class<?> type) {
        return Modifier.isPublic(type.getModifiers()) && (!isInternal(type) || released.containsKey(type.getName()));
    }

    private static boolean isInternal(Class<?> type) {
        return type.isAnnotationPresent(Internal.class)
                || type.getPackage().isAnnotationPresent(Internal.class)
                || (type.getEnclosingClass() != null && isInternal(type.getEnclosingClass()));
    }

    private static boolean isKvctlClass(Class<?> type) {
        return type.getName().startsWith("kvctl.");
    }
}
