package kvctl;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonParser;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;
import tools.jackson.databind.json.JsonMapper;

/**
 * Checks backward compatibility by comparing the public names that the current build offers, such as options, routes
 * and JSON fields, with those of earlier releases. Additions pass; removals and renames fail.
 *
 * <p>The released names are in a file in {@code src/test/resources/kvctl}. It has sections, each with a heading and one
 * indented name per line. With {@code -Dkvctl.pin=true}, {@link #assertNoneRemoved} adds the current names to the file.
 * It never removes any.
 */
public final class ReleasedNames {
    private static final ObjectMapper JSON = JsonMapper.builder()
            .disable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
            .build();
    private static final String INDENT = "  ";

    private final Path file;
    private final Map<String, Set<String>> released = new TreeMap<>();
    private final Map<String, Set<String>> current = new TreeMap<>();

    public ReleasedNames(String fileName) throws IOException {
        file = Path.of("src/test/resources/kvctl", fileName);
        String heading = "";
        for (String line : Files.readAllLines(file)) {
            if (line.startsWith(INDENT)) {
                getOrCreateSection(released, heading).add(line.strip());
            } else {
                heading = line;
                getOrCreateSection(released, heading);
            }
        }
    }

    /** Returns the names (such as options and JSON fields) that earlier releases have offered, by section heading. */
    public Map<String, Set<String>> releasedNamesBySection() {
        return released;
    }

    /**
     * Records names (such as options and JSON fields) that the current build offers, for comparison with those of
     * earlier releases.
     */
    public void recordNamesInCurrentBuild(String heading, Collection<String> names) {
        getOrCreateSection(current, heading).addAll(names);
    }

    /**
     * Records the paths of all fields in a sequence of JSON values, such as {@code nodes[].name}. The value of a top-level field
     * {@code schema} is recorded too.
     */
    public void addJsonFields(String heading, String json) {
        Set<String> paths = getOrCreateSection(current, heading);
        try (JsonParser parser = JSON.createParser(json)) {
            while (parser.nextToken() != null) {
                collectJsonFieldPaths("", JSON.readTree(parser), paths);
            }
        } catch (JacksonException e) {
            throw new AssertionError(heading + " is not JSON: " + json, e);
        }
    }

    private static void collectJsonFieldPaths(String path, JsonNode value, Set<String> paths) {
        if (value.isArray()) {
            value.forEach(item -> collectJsonFieldPaths(path + "[]", item, paths));
        }
        for (Map.Entry<String, JsonNode> field : value.properties()) {
            String fieldPath = path.isEmpty() ? field.getKey() : path + "." + field.getKey();
            paths.add(
                    fieldPath.equals("schema") ? "schema = " + field.getValue().asString() : fieldPath);
            collectJsonFieldPaths(fieldPath, field.getValue(), paths);
        }
    }

    /**
     * Fails if the current build no longer offers a name, or a whole section of names, that an earlier release offered.
     */
    public void assertNoneRemoved() throws IOException {
        List<String> missing = new ArrayList<>();
        released.forEach((heading, names) -> {
            if (current.containsKey(heading)) {
                names.stream()
                        .filter(name -> !current.get(heading).contains(name))
                        .forEach(name -> missing.add(heading + ": " + name));
            } else {
                missing.add(heading);
            }
        });
        assertThat(missing)
                .as("names in %s that this build does not offer", file)
                .isEmpty();
        if (Boolean.getBoolean("kvctl.pin")) {
            List<String> lines = new ArrayList<>();
            current.forEach((heading, names) -> {
                lines.add(heading);
                names.forEach(name -> lines.add(INDENT + name));
            });
            Files.write(file, lines);
        }
    }

    private static Set<String> getOrCreateSection(Map<String, Set<String>> sections, String heading) {
        return sections.computeIfAbsent(heading, unused -> new TreeSet<>());
    }
}
