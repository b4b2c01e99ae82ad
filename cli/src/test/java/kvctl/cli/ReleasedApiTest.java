package kvctl.cli;

import java.lang.reflect.Constructor;
import java.lang.reflect.Executable;
import java.lang.reflect.Field;
import java.lang.reflect.GenericArrayType;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.lang.reflect.WildcardType;
import java.util.Arrays;
import java.util.HashSet;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import kvctl.ReleasedNames;
import kvctl.node.topology.TopologyException;
import kvctl.text.UserException;
import org.junit.jupiter.api.Test;

/**
 * Checks that programs written against a release still compile and link. The API consists of the public types of {@code
 * kvctl.client}, {@code kvctl.check}, {@code kvctl.cluster} and {@code kvctl.cluster.junit}, and transitively of all
 * types that they expose or throw.
 */
final class ReleasedApiTest {
    private static final Pattern API_PACKAGE =
            Pattern.compile("(?m)^package kvctl\\.(client|check|cluster|cluster\\.junit);");

    private final Set<Class<?>> visited = new HashSet<>();
    private ReleasedNames api;

    @Test
    void releasedTypesKeepTheirMembers() throws Exception {
        api = new ReleasedNames("released-api.txt");
        ProductionSources.classesWithSourceMatching(API_PACKAGE).forEach(this::addTypesToApiListing);
        // Add these exceptions to the API listing explicitly: they are unchecked, so they do not appear in any method
        // signature.
        addTypesToApiListing(UserException.class, TopologyException.class);
        api.assertNoneRemoved();
    }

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
                    && isPublic(rawClass)
                    && visited.add(rawClass)) {
                api.recordNamesInCurrentBuild(rawClass.getName(), collectSignatures(rawClass));
            }
        }
    }

    /**
     * Returns the erased signatures of a type's public members, as client class files refer to them, and visits the
     * types that they mention.
     */
    private Set<String> collectSignatures(Class<?> type) {
        Set<String> signatures = new HashSet<>();
        addTypesToApiListing(type.getGenericSuperclass());
        addTypesToApiListing(type.getGenericInterfaces());
        addTypesToApiListing(type.getClasses());
        if (type.isSealed()) {
            addTypesToApiListing(type.getPermittedSubclasses());
        }
        if (type.getSuperclass() != null && type.getSuperclass() != Object.class && isPublic(type.getSuperclass())) {
            signatures.add("is " + type.getSuperclass().getTypeName());
        }
        Arrays.stream(type.getInterfaces())
                .filter(ReleasedApiTest::isPublic)
                .forEach(each -> signatures.add("is " + each.getTypeName()));
        for (Field field : type.getFields()) {
            addTypesToApiListing(field.getGenericType());
            signatures.add(field.getName() + " " + field.getType().getTypeName());
        }
        for (Constructor<?> constructor : type.getConstructors()) {
            addExecutableSignature(constructor, "new", "", signatures);
        }
        for (Method method : type.getMethods()) {
            if (isKvctlClass(method.getDeclaringClass()) && !method.isBridge()) {
                addTypesToApiListing(method.getGenericReturnType());
                String name = (Modifier.isStatic(method.getModifiers()) ? "static " : "") + method.getName();
                addExecutableSignature(
                        method, name, " " + method.getReturnType().getTypeName(), signatures);
            }
        }
        return signatures;
    }

    private void addExecutableSignature(Executable executable, String name, String result, Set<String> signatures) {
        addTypesToApiListing(executable.getGenericParameterTypes());
        addTypesToApiListing(executable.getGenericExceptionTypes());
        String call = Arrays.stream(executable.getParameterTypes())
                .map(Class::getTypeName)
                .collect(Collectors.joining(", ", name + "(", ")"));
        signatures.add(call + result);
        for (Class<?> exception : executable.getExceptionTypes()) {
            signatures.add(call + " throws " + exception.getTypeName());
        }
    }

    private static boolean isKvctlClass(Class<?> type) {
        return type.getName().startsWith("kvctl.");
    }

    private static boolean isPublic(Class<?> type) {
        return Modifier.isPublic(type.getModifiers());
    }
}
