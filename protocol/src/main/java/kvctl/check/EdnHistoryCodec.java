package kvctl.check;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import kvctl.text.SourceReader;
import org.jspecify.annotations.Nullable;

/**
 * Reads and writes histories in Jepsen's EDN format: one map per event, either at the top level or inside a vector.
 * {@link EventHistoryBuilder} converts the events to operations.
 */
final class EdnHistoryCodec {
    private EdnHistoryCodec() {}

    static HistoryFormat.Reading read(List<HistoryLexer> sources) throws IOException {
        List<HistoryEvent> events = new ArrayList<>();
        for (HistoryLexer text : sources) {
            read(text, events);
        }
        return EventHistoryBuilder.buildHistory(events);
    }

    private static void read(HistoryLexer text, List<HistoryEvent> events) throws IOException {
        EdnParser edn = new EdnParser(text);
        boolean inVector = false;
        boolean isClosed = false;
        for (int c = edn.skipToNextForm();
                c != SourceReader.EOF && !(isClosed && "[({#".indexOf(c) < 0);
                c = edn.skipToNextForm()) {
            boolean opens = !inVector && (c == '[' || c == '(');
            boolean closes = inVector && (c == ']' || c == ')');
            if (opens || closes) {
                text.next();
                inVector = opens;
                // Several history files may have been concatenated, so more events may follow the closing bracket.
                isClosed = closes;
                continue;
            }
            int line = text.line();
            int column = text.column();
            if (!(edn.readForm() instanceof Map<?, ?> form)) {
                throw new HistoryFormatException(line, column, "an event must be a map, such as {:type :invoke, ...}");
            }
            Map<String, Object> fields = new HashMap<>();
            form.forEach((name, value) -> fields.put(HistoryEvent.normalizeFieldName(String.valueOf(name)), value));
            events.add(HistoryEvent.fromFields(fields, line, column, text.fileIndex()));
        }
        if (inVector) {
            throw text.createFormatException("the vector of events is never closed");
        }
    }

    // --- writing ---

    /**
     * Writes a history as EDN events in time order. At equal times, invocations come before completions, except that a
     * process completes its own operation before it invokes the next one.
     */
    static void write(History history, Appendable out) throws IOException {
        List<Operation> calls = new ArrayList<>(history.operations());
        calls.sort(Comparator.comparingLong(Operation::startNs));
        new EdnEventWriter(out).write(calls);
    }

    private static final class EdnEventWriter {
        private final Appendable out;
        private final Map<Integer, Operation> pending = new LinkedHashMap<>();
        private final Map<Integer, Integer> remappedProcesses = new HashMap<>();
        private int maxProcessId;
        private long index;

        EdnEventWriter(Appendable out) {
            this.out = out;
        }

        void write(List<Operation> calls) throws IOException {
            calls.forEach(op -> maxProcessId = Math.max(maxProcessId, op.process()));
            long nowNs = 0;
            for (Operation op : calls) {
                writeCompletions(op.startNs(), op.process());
                nowNs = Math.max(nowNs, op.startNs());
                int process = assignProcessId(op);
                pending.put(process, op);
                writeEvent("invoke", process, op, nowNs);
            }
            writeCompletions(Operation.OPEN, -1);
            long endNs = nowNs;
            for (Operation op : calls) {
                endNs = Math.max(endNs, op.hasEndTime() ? op.endNs() : 0);
            }
            for (Map.Entry<Integer, Operation> entry : pending.entrySet()) {
                writeEvent("info", entry.getKey(), entry.getValue(), endNs);
            }
        }

        /**
         * Returns the process id under which to write an operation. In Jepsen a process has at most one pending
         * operation and is retired after an unknown outcome, so a process that is still busy continues under a new id.
         */
        private int assignProcessId(Operation op) {
            int process = remappedProcesses.getOrDefault(op.process(), op.process());
            if (pending.containsKey(process)) {
                process = ++maxProcessId;
                remappedProcesses.put(op.process(), process);
            }
            return process;
        }

        /**
         * Writes the completions of pending operations that end before {@code timeNs}. An operation of {@code process}
         * that ends exactly at {@code timeNs} is completed too, so that the process can invoke its next one.
         */
        private void writeCompletions(long timeNs, int process) throws IOException {
            List<Map.Entry<Integer, Operation>> completed = pending.entrySet().stream()
                    .filter(entry -> entry.getValue().hasEndTime())
                    .filter(entry -> entry.getValue().endNs() < timeNs
                            || entry.getValue().endNs() == timeNs
                                    && entry.getValue().process() == process)
                    .sorted(Comparator.comparingLong(entry -> entry.getValue().endNs()))
                    .map(entry -> Map.entry(entry.getKey(), entry.getValue()))
                    .toList();
            for (Map.Entry<Integer, Operation> entry : completed) {
                pending.remove(entry.getKey());
                Operation op = entry.getValue();
                String type = op.hasCompletedWithResult() && (op.effective() || !op.isWrite())
                        ? "ok"
                        : op.hasCompletedWithResult() || op.hasEndTime() ? "fail" : "info";
                writeEvent(type, entry.getKey(), op, op.endNs());
            }
        }

        private void writeEvent(String type, int process, Operation op, long timeNs) throws IOException {
            out.append("{:index ")
                    .append(Long.toString(index++))
                    .append(", :time ")
                    .append(Long.toString(timeNs));
            out.append(", :type :").append(type).append(", :process ").append(Integer.toString(process));
            out.append(", :f :")
                    .append(
                            switch (op.kind()) {
                                case GET -> "read";
                                case PUT -> "write";
                                case CAS -> "cas";
                                case APPEND -> "append";
                                case DELETE -> "delete";
                            });
            out.append(", :value [")
                    .append(formatScalar(op.key()))
                    .append(' ')
                    .append(formatValue(op, type))
                    .append(']');
            if (op.kind() == Operation.Kind.CAS
                    && !op.isValueBasedCas()
                    && op.call().expectedVersion() != 0) {
                out.append(", :expected-version ")
                        .append(Long.toString(op.call().expectedVersion()));
            }
            boolean unchanged = op.hasCompletedWithResult() && op.isWrite() && !op.effective();
            if (!type.equals("invoke")
                    && op.hasCompletedWithResult()
                    && (op.version() != Operation.NOT_TOLD || unchanged)) {
                out.append(", :version ").append(op.version() < 0 ? "nil" : Long.toString(op.version()));
            }
            out.append("}\n");
        }

        private static String formatValue(Operation op, String type) {
            if (op.kind() == Operation.Kind.GET) {
                return type.equals("ok") ? formatScalar(op.value()) : "nil";
            }
            boolean pair = op.kind() == Operation.Kind.CAS
                    && (op.isValueBasedCas() || op.call().expectedVersion() == 0);
            return pair
                    ? "[" + formatScalar(op.call().expectedValue()) + " " + formatScalar(op.argument()) + "]"
                    : formatScalar(op.argument());
        }

        /**
         * Formats a key or value as EDN. Integers of up to 18 characters are written as numbers, because the models of
         * other checkers expect numbers; everything else is written as a string.
         */
        private static String formatScalar(@Nullable String text) {
            if (text == null) {
                return "nil";
            }
            boolean number = text.length() <= 18 && text.matches("0|-?[1-9][0-9]*");
            return number ? text : HistoryLexer.quote(text);
        }
    }
}
