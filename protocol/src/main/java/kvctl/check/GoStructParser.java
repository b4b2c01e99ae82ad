package kvctl.check;

import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Parses Porcupine operations (see {@link PorcupineHistory}) that Go printed with {@code %v} or {@code %+v},
 * individually or as a slice. These formats do not quote strings, so ambiguous input is rejected. Stateless.
 */
final class GoStructParser {
    private static final int LINE_CHARS_MAX = 100_000_000;
    private static final int START_CHARS = 20;
    private static final Pattern START = Pattern.compile("\\[\\][a-z]|\\[?\\{(?:ClientId:|Input:|\\{[0-9]|[0-9]+ \\{)");
    private static final Pattern DIGITS = Pattern.compile("[0-9]{1,9}");
    private static final Pattern BETWEEN = Pattern.compile("[\\s,\\[\\]]*");
    private static final String REST = "(?: (?:Metadata:)?<nil>)?(?: (?:_:)?\\{\\})?\\}";
    private static final Pattern NAMED = Pattern.compile(
            "\\{(?:ClientId:(\\d+) )?Input:\\{([^{}]*)\\} Call:(\\d+) Output:\\{([^{}]*)\\} Return:(\\d+)" + REST);
    private static final Pattern PLAIN =
            Pattern.compile("\\{(?:(\\d+) )?\\{([^{}]*)\\} (\\d+) \\{([^{}]*)\\} (\\d+)" + REST);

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
    static boolean isNext(SourceReader text) throws IOException {
        StringBuilder start = new StringBuilder();
        for (int i = 0; i < START_CHARS && text.peek(i) != SourceReader.END; i++) {
            start.append((char) text.peek(i));
        }
        return START.matcher(start).lookingAt();
    }

    static HistoryFormat.Reading read(List<SourceReader> texts) throws IOException {
        PorcupineHistory history = new PorcupineHistory();
        for (SourceReader text : texts) {
            while (text.peek() != SourceReader.END) {
                int line = text.line();
                read(text.line(LINE_CHARS_MAX), line, text.source(), history);
            }
        }
        return history.reading();
    }

    private static void read(String row, int line, int source, PorcupineHistory history) throws HistoryFormatException {
        Matcher between = BETWEEN.matcher(row);
        int at = 0;
        while (between.find(at) && between.end() < row.length()) {
            at = between.end();
            Matcher operation = NAMED.matcher(row).region(at, row.length());
            boolean isNamed = operation.lookingAt();
            if (!isNamed && !operation.usePattern(PLAIN).lookingAt()) {
                throw unclear(line, at, source);
            }
            Map<String, Object> fields = new HashMap<>();
            fields.put("clientid", number(operation.group(1)));
            fields.put("call", number(operation.group(3)));
            fields.put("return", number(operation.group(5)));
            String input = operation.group(2);
            String output = operation.group(4);
            boolean isVersioned = VERSIONED_INPUT.matcher(input).matches()
                    && VERSIONED_OUTPUT.matcher(output).matches();
            Pattern inputs = isNamed ? NAMED_INPUT : isVersioned ? VERSIONED_INPUT : INPUT;
            Pattern outputs = isNamed ? NAMED_OUTPUT : isVersioned ? VERSIONED_OUTPUT : OUTPUT;
            fields.put("input", part(inputs.matcher(input), List.of("op", "key", "value", "version")));
            fields.put("output", part(outputs.matcher(output), List.of("value", "version", "err")));
            if (fields.containsValue(null)) {
                throw unclear(line, at, source);
            }
            history.add(fields, line, at + 1, source);
            at = operation.end();
        }
    }

    /**
     * Maps the capture groups of an input or output struct to {@code names}. Returns null if the struct does not match
     * the pattern.
     */
    private static Map<String, Object> part(Matcher part, List<String> names) {
        if (!part.matches()) {
            return null;
        }
        Map<String, Object> fields = new HashMap<>();
        for (int i = 0; i < part.groupCount(); i++) {
            String name = names.get(i);
            String value = part.group(i + 1);
            if (value != null) {
                boolean isNumber = name.equals("version")
                        || name.equals("op") && DIGITS.matcher(value).matches();
                fields.put(name, isNumber ? number(value) : value);
            }
        }
        return fields;
    }

    private static Object number(String digits) {
        return digits == null ? 0L : Edn.word(digits);
    }

    private static HistoryFormatException unclear(int line, int at, int source) {
        return new HistoryFormatException(
                        line,
                        at + 1,
                        "this output of Go does not show where a key ends and its value begins: write the operations "
                                + "as JSON, with json.Marshal, or print them with %+v")
                .in(source);
    }
}
