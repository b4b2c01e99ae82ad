package kvctl.node.topology;

import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Thrown when a topology is invalid. It reports all problems at once. */
public final class TopologyException extends RuntimeException {
    private final List<Problem> problems;

    /**
     * A single validation error in a topology.
     *
     * @param file the file name, or empty if the problem has no position in a file
     * @param line the line number starting at 1, or 0 if the problem has no position
     * @param column the column number starting at 1
     * @param message a one-line description
     * @param sourceLine the text of the offending line
     */
    public record Problem(String file, int line, int column, String message, String sourceLine) {
        /** Returns the file, position and message on one line, without the source line. */
        public String headline() {
            return line == 0 ? message : file + ":" + line + ":" + column + ": " + message;
        }

        /**
         * Returns the headline, followed by the source line and a caret under the column if the problem has a source
         * line.
         */
        @Override
        public String toString() {
            if (line == 0 || sourceLine.isBlank()) {
                return headline();
            }
            StringBuilder caret = new StringBuilder();
            for (int i = 0; i < Math.min(column - 1, sourceLine.length()); i++) {
                caret.append(sourceLine.charAt(i) == '\t' ? '\t' : ' ');
            }
            return headline() + "\n  " + sourceLine + "\n  " + caret + "^";
        }
    }

    TopologyException(List<Problem> problems) {
        this(problems, null);
    }

    /** Creates an exception whose message ends with {@code example}, unless that is null. */
    TopologyException(List<Problem> problems, @Nullable String example) {
        super(problems.stream().map(Problem::toString).collect(Collectors.joining("\n"))
                + (example == null ? "" : "\n" + example));
        this.problems = List.copyOf(problems);
    }

    static TopologyException withSingleProblem(String message) {
        return new TopologyException(List.of(new Problem("", 0, 0, message, "")));
    }

    /** Returns the problems in file order. The list is never empty. */
    public List<Problem> problems() {
        return problems;
    }
}
