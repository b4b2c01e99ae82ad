package kvctl.node.topology;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Stream;
import kvctl.node.topology.Program.Protocol;
import kvctl.node.topology.YamlTree.Field;
import kvctl.node.topology.YamlTree.Scalar;
import kvctl.node.topology.YamlTree.Sequence;
import kvctl.node.topology.YamlTree.YamlValue;

/** Parses and validates the {@code program} section of a topology. */
final class ProgramSectionReader {
    private static final List<String> HTTP_FIELDS = List.of(
            "get",
            "put",
            "delete",
            "put_body",
            "content_type",
            "value_path",
            "trim_newline",
            "missing_value",
            "refusal_statuses");
    static final String[] FIELDS = Stream.concat(
                    Stream.of("run", "folder", "speaks", "start_within"), HTTP_FIELDS.stream())
            .toArray(String[]::new);

    private final TopologySource source;

    ProgramSectionReader(TopologySource source) {
        this.source = source;
    }

    Program read(Field section, Map<String, Field> entries) {
        String command = source.parseScalarField(entries, "run", "", Function.identity());
        int problemsBefore = source.problemCount();
        HttpFormat format = parseHttpFormat(entries);
        Program program = new Program(
                command,
                source.parseScalarField(entries, "folder", "", Function.identity()),
                source.parseScalarField(entries, "speaks", Protocol.MAELSTROM, Protocol::of),
                source.parseScalarField(
                        entries,
                        "start_within",
                        Program.START_MS,
                        text -> TopologyValueCodec.parseDurationMs(text, 100, Program.START_MAX_MS)),
                parseHttpPaths(entries, format),
                format);
        String mismatch = program.misfit("speaks: ");
        if (command.isBlank()) {
            source.reportProblem(section.position(), "'program' needs its command, such as 'run: ./my-raft'.");
        } else if (source.problemCount() == problemsBefore && mismatch != null) {
            source.reportProblem(entries.get("run").value().position(), mismatch);
        } else if (source.problemCount() == problemsBefore && program.speaks() != Protocol.HTTP) {
            HTTP_FIELDS.stream()
                    .filter(entries::containsKey)
                    .forEach(name ->
                            source.reportProblem(entries.get(name).position(), "'" + name + "' needs 'speaks: http'."));
        }
        return program;
    }

    private HttpPaths parseHttpPaths(Map<String, Field> fields, HttpFormat format) {
        String body = format.putBody();
        // An invalid body has been reported already, so it is assumed to contain the key.
        boolean isKeyInBody = body == null ? fields.containsKey("put_body") : body.contains(HttpPaths.KEY);
        HttpPaths paths = new HttpPaths(
                parseHttpPathTemplate(fields, "get", HttpPaths.DEFAULT.get(), false),
                parseHttpPathTemplate(fields, "put", HttpPaths.DEFAULT.put(), isKeyInBody),
                parseHttpPathTemplate(fields, "delete", HttpPaths.DEFAULT.delete(), false));
        if (body != null && !body.contains(HttpPaths.VALUE) && !paths.put().contains(HttpPaths.VALUE)) {
            source.reportProblem(fields.get("put_body").value().position(), "'put_body' must contain {value}.");
        }
        return paths;
    }

    private String parseHttpPathTemplate(Map<String, Field> fields, String name, String fallback, boolean isKeyInBody) {
        return source.parseScalarField(
                fields, name, fallback, text -> HttpPaths.parseTemplate(text, fallback, isKeyInBody));
    }

    private HttpFormat parseHttpFormat(Map<String, Field> fields) {
        Field body = fields.get("put_body");
        String contentType = body != null && !fields.containsKey("content_type")
                ? HttpFormat.JSON_TYPE
                : source.parseScalarField(
                        fields, "content_type", null, t -> HttpFormat.parseContentType(t, body != null));
        String putBody = null;
        if (body != null && !(body.value() instanceof Scalar)) {
            source.reportProblem(body.value().position(), "'put_body' must be in single quotes.");
        } else if (contentType != null) {
            putBody = source.parseScalarField(
                    fields, "put_body", null, text -> HttpFormat.parsePutBody(text, contentType));
        }
        return new HttpFormat(
                putBody,
                contentType,
                source.parseScalarField(fields, "value_path", null, HttpFormat::parseValuePath),
                source.parseScalarField(fields, "trim_newline", false, TopologyValueCodec::parseBoolean),
                source.parseScalarField(fields, "missing_value", null, HttpFormat::parseMissingValue),
                fields.containsKey("refusal_statuses") ? parseHttpStatuses(fields.get("refusal_statuses")) : List.of());
    }

    private List<Integer> parseHttpStatuses(Field field) {
        List<Integer> statuses = new ArrayList<>();
        for (YamlValue item : field.value() instanceof Sequence sequence ? sequence.items() : List.of(field.value())) {
            if (item instanceof Scalar scalar
                    && scalar.text() != null
                    && scalar.text().matches("[345][0-9]{2}")) {
                statuses.add(Integer.valueOf(scalar.text()));
            } else {
                source.reportProblem(
                        item.position(),
                        "'" + field.name() + "' must be a list of HTTP statuses from 300 to 599, such as [503].");
            }
        }
        return statuses;
    }
}
