package kvctl.e2e.compatibility;

import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import kvctl.e2e.KvctlRunner;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;

/** The parts of a command's result on which scripts rely: its exit code, JSON fields with their types, and TSV columns. */
final class OutputShape {
    private static final ObjectMapper JSON = new ObjectMapper();

    private final int exitCode;
    private final Set<String> elements = new TreeSet<>();

    /** The paths of nulls and of the items of empty arrays, whose shape the output does not reveal. */
    private final Set<String> unknownPaths = new HashSet<>();

    OutputShape(KvctlRunner.CommandResult result) throws IOException {
        exitCode = result.code();
        addJsonLines("stdout ", result.out());
        addJsonLines("stderr ", result.err());
        String header = result.out().lines().findFirst().orElse("");
        if (header.matches("[a-z_]\\w*(\t[a-z_]\\w*)+")) {
            String[] columns = header.split("\t", -1);
            for (int i = 0; i < columns.length; i++) {
                elements.add("column " + (i + 1) + ": " + columns[i]);
            }
        }
    }

    private void addJsonLines(String stream, String text) throws IOException {
        for (String line : text.lines().filter(each -> each.startsWith("{\"")).toList()) {
            JsonNode value = JSON.readTree(line);
            addJson(stream + value.path("schema").asString(), value);
        }
    }

    private void addJson(String path, JsonNode value) {
        if (value.isNull()) {
            unknownPaths.add(path);
            return;
        }
        elements.add(path + ": " + value.getNodeType());
        if (value.isArray()) {
            if (value.isEmpty()) {
                unknownPaths.add(path + "[]");
            }
            value.forEach(item -> addJson(path + "[]", item));
        }
        for (Map.Entry<String, JsonNode> field : value.properties()) {
            elements.add(path + "." + field.getKey());
            addJson(path + "." + field.getKey(), field.getValue());
        }
    }

    /** Describes the changes that could break a script. New fields and appended columns are compatible. */
    List<String> findBreakingChanges(OutputShape previous) {
        if (exitCode != previous.exitCode) {
            return List.of("exits with " + exitCode + " instead of " + previous.exitCode);
        }
        List<String> changes = new ArrayList<>();
        for (String element : previous.elements) {
            if (!elements.contains(element) && !isUnknown(element)) {
                changes.add("no longer has " + element);
            }
        }
        return changes;
    }

    private boolean isUnknown(String element) {
        return unknownPaths.stream()
                .filter(path -> elements.stream().noneMatch(known -> known.startsWith(path + ":")))
                .anyMatch(path -> element.startsWith(path)
                        && element.substring(path.length()).matches("[:.\\[].*"));
    }
}
