package kvctl.check;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Reads and writes histories in Jepsen's EDN format: one map per event, either at the top level or inside a vector.
 * {@link EventHistory} converts the events to operations.
 */
final class EdnHistory {
    private EdnHistory() {}

    static HistoryFormat.Reading read(List<SourceReader> texts) throws IOException {
        List<Event> events = new ArrayList<>();
        for (SourceReader text : texts) {
            read(text, events);
        }
        return EventHistory.of(events);
    }

    private static void read(SourceReader text, List<Event> events) throws IOException {
        Edn edn = new Edn(text);
        boolean inOne = false;
        boolean isClosed = false;
        for (int c = edn.skip(); c != SourceReader.END && !(isClosed && "[({#".indexOf(c) < 0); c = edn.skip()) {
            boolean opens = !inOne && (c == '[' || c == '(');
            boolean closes = inOne && (c == ']' || c == ')');
            if (opens || closes) {
                text.next();
                inOne = opens;
                isClosed = closes; // A concatenated file may follow the closing bracket.
                continue;
            }
            int line = text.line();
            int column = text.column();
            if (!(edn.form() instanceof Map<?, ?> form)) {
                throw new HistoryFormatException(line, column, "an event must be a map, such as {:type :invoke, ...}");
            }
            Map<String, Object> fields = new HashMap<>();
            form.forEach((name, value) -> fields.put(Event.name(String.valueOf(name)), value));
            events.add(Event.of(fields, line, column, text.source()));
        }
        if (inOne) {
            throw text.error("the vector of events is never closed");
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
        new Writer(out).write(calls);
    }

    private static final class Writer {
        private final Appendable out;
        private final Map<Integer, Operation> underWay = new LinkedHashMap<>();
        private final Map<Integer, Integer> renamed = new HashMap<>();
        private int processMax;
        private long index;

        Writer(Appendable out) {
            this.out = out;
        }

        void write(List<Operation> calls) throws IOException {
            calls.forEach(op -> processMax = Math.max(processMax, op.process()));
            long nowNs = 0;
            for (Operation op : calls) {
                answer(op.startNs(), op.process());
                nowNs = Math.max(nowNs, op.startNs());
                int process = process(op);
                underWay.put(process, op);
                event("invoke", process, op, nowNs);
            }
            answer(Operation.OPEN, -1);
            long endNs = nowNs;
            for (Operation op : calls) {
                endNs = Math.max(endNs, op.ends() ? op.endNs() : 0);
            }
            for (Map.Entry<Integer, Operation> entry : underWay.entrySet()) {
                event("info", entry.getKey(), entry.getValue(), endNs);
            }
        }

        /**
         * Returns the process id under which to write an operation. In Jepsen a process has at most one pending
         * operation and is retired after an unknown outcome, so a process that is still busy continues under a new id.
         */
        private int process(Operation op) {
            int process = renamed.getOrDefault(op.process(), op.process());
            if (underWay.containsKey(process)) {
                process = ++processMax;
                renamed.put(op.process(), process);
            }
            return process;
        }

        /**
         * Writes the completions of pending operations that end before {@code timeNs}. An operation of {@code process}
         * that ends exactly at {@code timeNs} is completed too, so that the process can invoke its next one.
         */
        private void answer(long timeNs, int process) throws IOException {
            List<Map.Entry<Integer, Operation>> ending = underWay.entrySet().stream()
                    .filter(entry -> entry.getValue().ends())
                    .filter(entry -> entry.getValue().endNs() < timeNs
                            || entry.getValue().endNs() == timeNs
                                    && entry.getValue().process() == process)
                    .sorted(Comparator.comparingLong(entry -> entry.getValue().endNs()))
                    .map(entry -> Map.entry(entry.getKey(), entry.getValue()))
                    .toList();
            for (Map.Entry<Integer, Operation> entry : ending) {
                underWay.remove(entry.getKey());
                Operation op = entry.getValue();
                String type =
                        op.done() && (op.effective() || !op.write()) ? "ok" : op.done() || op.ends() ? "fail" : "info";
                event(type, entry.getKey(), op, op.endNs());
            }
        }

        private void event(String type, int process, Operation op, long timeNs) throws IOException {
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
                    .append(form(op.key()))
                    .append(' ')
                    .append(value(op, type))
                    .append(']');
            if (op.kind() == Operation.Kind.CAS
                    && !op.expectsValue()
                    && op.call().expectedVersion() != 0) {
                out.append(", :expected-version ")
                        .append(Long.toString(op.call().expectedVersion()));
            }
            boolean unchanged = op.done() && op.write() && !op.effective();
            if (!type.equals("invoke") && op.done() && (op.version() != Operation.NOT_TOLD || unchanged)) {
                out.append(", :version ").append(op.version() < 0 ? "nil" : Long.toString(op.version()));
            }
            out.append("}\n");
        }

        private static String value(Operation op, String type) {
            if (op.kind() == Operation.Kind.GET) {
                return type.equals("ok") ? form(op.value()) : "nil";
            }
            boolean pair = op.kind() == Operation.Kind.CAS
                    && (op.expectsValue() || op.call().expectedVersion() == 0);
            return pair ? "[" + form(op.call().expectedValue()) + " " + form(op.argument()) + "]" : form(op.argument());
        }

        /**
         * Formats a key or value as EDN. Integers of up to 18 characters are written as numbers, because the models of
         * other checkers expect numbers; everything else is written as a string.
         */
        private static String form(String text) {
            if (text == null) {
                return "nil";
            }
            boolean number = text.length() <= 18 && text.matches("0|-?[1-9][0-9]*");
            return number ? text : SourceReader.quote(text);
        }
    }
}
