package kvctl.check;

import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import kvctl.text.SourceReader;
import org.jspecify.annotations.Nullable;

/**
 * Parses Porcupine operations (see {@link PorcupineHistoryBuilder}) that Go printed with {@code %v} or {@code %+v},
 * individually or as a slice. These formats do not quote strings, so ambiguous input is rejected. Stateless.
 */
final class GoStructParser {
    private static final int MAX_LINE_CHARS = 100_000_000;
    private static final int LOOKAHEAD_CHARS = 20;
    private static final Pattern GO_OUTPUT_PREFIX =
            Pattern.compile("\\[\\][a-z]|\\[?\\{(?:ClientId:|Input:|\\{[0-9]|[0-9]+ \\{)");
    private static final Pattern DIGITS = Pattern.compile("[0-9]{1,9}");
    private static final Pattern SEPARATORS = Pattern.compile("[\\s,\\[\\]]*");
    private static final String OPERATION_SUFFIX = "(?: (?:Metadata:)?<nil>)?(?: (?:_:)?\\{\\})?\\}";
    private static final Pattern NAMED_OPERATION = Pattern.compile(
            "\\{(?:ClientId:(\\d+) )?Input:\\{([^{}]*)\\} Call:(\\d+) Output:\\{([^{}]*)\\} Return:(\\d+)"
                    + OPERATION_SUFFIX);
    private static final Pattern POSITIONAL_OPERATION =
            Pattern.compile("\\{(?:(\\d+) )?\\{([^{}]*)\\} (\\d+) \\{([^{}]*)\\} (\\d+)" + OPERATION_SUFFIX);

    private static final Pattern NAMED_INPUT =
            Pattern.compile("(?i)Op:(\\S+) Key:(.*?) Value:(.*?)(?: Version:(\\d+))?");
    private static final Pattern NAMED_OUTPUT = Pattern.compile("(?i)Value:(.*?)(?: Version:(\\d+))?(?: Err:(\\S*))?");
    private static final Pattern VERSIONED_INPUT = Pattern.compile("(\\S+) (\\S*) (\\S*) (\\d+)");
    private static final Pattern VERSIONED_OUTPUT = Pattern.compile("(.*) (\\d+) (OK|Err\\w+)");
    private static final Pattern INPUT = Pattern.compile("(\\S+) (\\S*) (\\S*)");
    private static final Pattern OUTPUT = Pattern.compile("(.*)");

    private GoStructParser() {}

    /**
     * Returns whether the input starts like a printed Go struct or slice, without consuming anything. An EDN map never
     * starts with such keys.
     */
    static boolean looksLikePrintedGoStruct(HistoryLexer text) throws IOException {
        StringBuilder start = new StringBuilder();
        for (int i = 0; i < LOOKAHEAD_CHARS && text.peek(i) != SourceReader.EOF; i++) {
            start.append((char) text.peek(i));
        }
        return GO_OUTPUT_PREFIX.matcher(start).lookingAt();
    }

    static HistoryFormat.Reading read(List<HistoryLexer> sources) throws IOException {
        PorcupineHistoryBuilder history = new PorcupineHistoryBuilder();
        for (HistoryLexer text : sources) {
            while (text.peek() != SourceReader.EOF) {
                int line = text.line();
                parseLine(text.readLine(MAX_LINE_CHARS), line, text.fileIndex(), history);
            }
        }
        return history.build();
    }

    private static void parseLine(String row, int line, int source, PorcupineHistoryBuilder history)
            throws HistoryFormatException {
        Matcher separators = SEPARATORS.matcher(row);
        int offset = 0;
        while (separators.find(offset) && separators.end() < row.length()) {
            offset = separators.end();
            Matcher operation = NAMED_OPERATION.matcher(row).region(offset, row.length());
            boolean isNamed = operation.lookingAt();
            if (!isNamed && !operation.usePattern(POSITIONAL_OPERATION).lookingAt()) {
                throw ambiguousInputError(line, offset, source);
            }
            Map<String, Object> fields = new HashMap<>();
            fields.put("clientid", parseNumber(operation.group(1)));
            fields.put("call", parseNumber(operation.group(3)));
            fields.put("return", parseNumber(operation.group(5)));
            String input = operation.group(2);
            String output = operation.group(4);
            boolean isVersioned = VERSIONED_INPUT.matcher(input).matches()
                    && VERSIONED_OUTPUT.matcher(output).matches();
            Pattern inputs = isNamed ? NAMED_INPUT : isVersioned ? VERSIONED_INPUT : INPUT;
            Pattern outputs = isNamed ? NAMED_OUTPUT : isVersioned ? VERSIONED_OUTPUT : OUTPUT;
            fields.put("input", parseStructFields(inputs.matcher(input), List.of("op", "key", "value", "version")));
            fields.put("output", parseStructFields(outputs.matcher(output), List.of("value", "version", "err")));
            if (fields.containsValue(null)) {
                throw ambiguousInputError(line, offset, source);
            }
            history.addOperation(fields, line, offset + 1, source);
            offset = operation.end();
        }
    }

    /**
     * Maps the capture groups of an input or output struct to {@code names}. Returns null if the struct does not match
     * the pattern.
     */
    private static @Nullable Map<String, Object> parseStructFields(Matcher matcher, List<String> names) {
        if (!matcher.matches()) {
            return null;
        }
        Map<String, Object> fields = new HashMap<>();
        for (int i = 0; i < matcher.groupCount(); i++) {
            String name = names.get(i);
            String value = matcher.group(i + 1);
            if (value != null) {
                boolean isNumber = name.equals("version")
                        || name.equals("op") && DIGITS.matcher(value).matches();
                fields.put(name, isNumber ? parseNumber(value) : value);
            }
        }
        return fields;
    }

    private static Object parseNumber(@Nullable String digits) {
        return digits == null ? 0L : EdnParser.parseAtom(digits);
    }

    private static HistoryFormatException ambiguousInputError(int line, int offset, int source) {
        return new HistoryFormatException(
                        line,
                        offset + 1,
                        "this Go output does not show where a key ends and its value begins: write the"
                                + " operations as JSON, with json.Marshal, or print them with %+v")
                .attachFileIndex(source);
    }
}
