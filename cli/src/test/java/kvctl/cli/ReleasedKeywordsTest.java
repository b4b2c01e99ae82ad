package kvctl.cli;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import kvctl.ReleasedNames;
import org.junit.jupiter.api.Test;

/**
 * Checks the enums whose constant names are keywords of an input or output format, such as option values, JSON values, metric label
 * values and Redis commands. An enum is found by its constants, so its type may be renamed or moved. Public enums of the API are
 * covered by {@link ReleasedApiTest}.
 */
final class ReleasedKeywordsTest {
    @Test
    void enumConstantsUsedAsKeywordsAreNotRenamed() throws Exception {
        List<List<String>> enums = new ArrayList<>();
        ProductionSources.classesWithSourceMatching(Pattern.compile("\\benum [A-Z]"))
                .forEach(type -> collectEnumConstants(type, enums));
        ReleasedNames keywords = new ReleasedNames("released-keywords.txt");
        keywords.releasedNamesBySection()
                .forEach((heading, released) -> keywords.recordNamesInCurrentBuild(
                        heading,
                        Collections.max(
                                enums,
                                Comparator.comparingLong((List<String> constants) ->
                                                countConstantsInReleasedSet(constants, released))
                                        .thenComparing(List::size, Comparator.reverseOrder()))));
        keywords.assertNoneRemoved();
    }

    private static void collectEnumConstants(Class<?> type, List<List<String>> enums) {
        if (type.isEnum()) {
            enums.add(Arrays.stream(type.getEnumConstants())
                    .map(constant -> ((Enum<?>) constant).name())
                    .toList());
        }
        for (Class<?> nested : type.getDeclaredClasses()) {
            collectEnumConstants(nested, enums);
        }
    }

    private static long countConstantsInReleasedSet(List<String> constants, Set<String> released) {
        return constants.stream().filter(released::contains).count();
    }
}
