package kvctl.cli.verify.check;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import kvctl.check.Operation;
import kvctl.check.Verdict;
import kvctl.cli.core.monitor.MessageFiles;
import kvctl.cli.core.monitor.MessageText;
import kvctl.cli.core.output.TextWidth;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.syntax.Words;
import kvctl.cli.verify.workload.Timeline;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.ProgramHostDir;
import kvctl.cluster.local.StoredTopology;
import kvctl.cluster.process.ProgramCommand;
import kvctl.node.external.LoggedMessage;
import kvctl.node.external.ProgramDiagnostic;
import kvctl.node.topology.Topology;

/**
 * Reports the diagnostics and messages that the program host logged for an external program during a check. They
 * supplement the history that the clients recorded.
 */
final class ProgramFindings {
    private static final int MESSAGES = 12;
    private static final int LINE_COLUMNS = 130;

    /**
     * Tolerance when matching logged messages to operations. A message is logged shortly before the client receives it,
     * and the two clocks are aligned only to the millisecond.
     */
    private static final long SLACK_US = 2_000;

    private final Shell shell;
    private final ProgramHostDir stage;
    private final MessageFiles files;
    private final boolean keepsData;
    private final long startMs = System.currentTimeMillis();
    private final long startNs = System.nanoTime();

    ProgramFindings(Shell shell) {
        this.shell = shell;
        ClusterDir dir = shell.connection().target().dir();
        this.stage = ProgramHostDir.of(dir);
        this.files = new MessageFiles(stage.root());
        Topology topology = StoredTopology.read(dir);
        this.keepsData = topology.program().keepsData();
        ProgramCommand.changedFile(dir, topology)
                .ifPresent(file -> shell.note(file + " has changed since the nodes were started; " + shell.kvctl()
                        + " restart all runs the new one."));
    }

    /** Returns a new run number on each call, so that each check of this cluster uses different keys. */
    long number() {
        try {
            return stage.nextCheck(startMs / 1000);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Returns the first violation of a Raft invariant since the check started, or null if there is none. */
    ProgramDiagnostic broken() {
        return during(ProgramDiagnostic.Kind.RAFT);
    }

    private ProgramDiagnostic during(ProgramDiagnostic.Kind kind) {
        return stage.remarks(startMs).stream()
                .filter(remark -> remark.kind() == kind)
                .findFirst()
                .orElse(null);
    }

    /**
     * Combines the history's verdict with the program's diagnostics. A violated Raft invariant fails the check even if
     * no client has observed it yet, and a program that has crashed cannot pass.
     */
    Verdict over(Verdict verdict, ProgramDiagnostic broken) {
        ProgramDiagnostic worst = broken != null ? broken : during(ProgramDiagnostic.Kind.END);
        if (worst == null || verdict.kind() == Verdict.Kind.VIOLATED) {
            return verdict;
        }
        Verdict.Kind kind = broken != null ? Verdict.Kind.VIOLATED : Verdict.Kind.UNKNOWN;
        return new Verdict(
                kind, null, worst.formatWithTime(), List.of(), List.of(), false, verdict.counts(), verdict.stale());
    }

    /**
     * Prints the program's other diagnostics, notes on how conclusive the verdict is, and the messages that led to a
     * violation.
     */
    void tell(Verdict verdict, ProgramDiagnostic broken, Check.Outcome outcome) {
        Stream.concat(stage.remarks(0).stream(), stage.remarks(startMs).stream())
                .distinct()
                .filter(remark -> !remark.formatWithTime().equals(verdict.reason()))
                .forEach(remark ->
                        shell.note((remark.atMs() < startMs ? "Before this check: " : "") + remark.formatWithTime()));
        Timeline timeline = outcome.timeline();
        if (verdict.kind() == Verdict.Kind.OK) {
            String elections = timeline.elections().isEmpty()
                    ? ""
                    : " and " + Words.count(timeline.elections().size(), "new leader");
            shell.note(
                    "This run, with " + Words.count(timeline.faults().size(), "fault") + elections
                            + ", shows no mistake. A rare one takes minutes to show: try --for 5m --nemesis isolate --every 3s.");
        } else if (verdict.kind() == Verdict.Kind.UNKNOWN && outcome.lastFailure() != null) {
            shell.note("The last request that failed: " + outcome.lastFailure());
        } else if (verdict.kind() == Verdict.Kind.VIOLATED) {
            if (!keepsData
                    && timeline.faults().stream().anyMatch(fault -> fault.text().startsWith("kill"))) {
                shell.note(
                        "Nodes were killed, and the program's command has no {data}: what it keeps in memory is lost then.");
            }
            showMessages(verdict, broken);
        }
    }

    /**
     * Prints the messages that preceded a violation. A violated Raft invariant takes precedence over an incorrect
     * response, because it is closer to the root cause.
     */
    private void showMessages(Verdict verdict, ProgramDiagnostic broken) {
        try {
            if (broken != null) {
                before(broken.node(), broken.atMs() * 1000 + 1000, List.of());
            } else if (!verdict.operations().isEmpty()) {
                List<LoggedMessage> wrong =
                        exchange(verdict.operations().get(verdict.operations().size() - 1));
                if (!wrong.isEmpty()) {
                    before(wrong.get(1).from(), wrong.get(1).loggedUs(), wrong);
                }
            }
        } catch (UncheckedIOException e) {
            shell.note("The messages around it can't be read: " + e.getMessage());
        }
    }

    /**
     * Returns the logged request and reply of an operation, or an empty list if the message log does not contain them.
     */
    private List<LoggedMessage> exchange(Operation operation) {
        long toUs = wallUs(operation.endNs() == Operation.OPEN ? operation.startNs() : operation.endNs()) + SLACK_US;
        String type = operation.kind() == Operation.Kind.GET
                ? "read"
                : operation.kind() == Operation.Kind.PUT ? "write" : "cas";
        List<LoggedMessage> during = new ArrayList<>();
        files.forward(
                files.at(wallUs(operation.startNs()) - SLACK_US),
                message -> message.loggedUs() <= toUs && during.add(message));
        during.removeIf(message -> !isOfClient(message));
        // Search newest first, because nodes that the client tried earlier may have rejected the request.
        Collections.reverse(during);
        for (LoggedMessage request : during) {
            if (request.type().equals(type) && request.body().contains("\"key\":" + operation.key() + ",")) {
                for (LoggedMessage reply : during) {
                    if (repliesTo(reply, request) && reply.body().contains(Objects.toString(operation.value(), ""))) {
                        return List.of(request, reply);
                    }
                }
            }
        }
        return List.of();
    }

    private static boolean repliesTo(LoggedMessage reply, LoggedMessage request) {
        return reply.to().equals(request.from())
                && reply.body().matches("(?s).*\"in_reply_to\"\\s*:\\s*" + request.number() + "\\b.*");
    }

    /**
     * Prints the last messages that a node sent or received up to the given time.
     *
     * @param clientMessages the client messages to include; all other client messages are omitted
     */
    private void before(String node, long untilUs, List<LoggedMessage> ofClients) {
        ArrayDeque<LoggedMessage> last = new ArrayDeque<>();
        files.backward(files.at(untilUs + 1), message -> {
            boolean isWanted = (message.from().equals(node) || message.to().equals(node))
                    && message.outcome() != LoggedMessage.Outcome.HELD
                    && (!isOfClient(message) || ofClients.contains(message));
            if (isWanted && (last.isEmpty() || !isRepeat(message, last.getFirst()))) {
                last.addFirst(message);
            }
            return last.size() < MESSAGES;
        });
        if (!last.isEmpty()) {
            shell.note("The last messages of " + node + " until then:");
            last.forEach(message -> shell.note("  " + line(message)));
            shell.note("More of them: " + shell.kvctl() + " timeline --messages --until "
                    + ProgramDiagnostic.formatTimeOfDay(untilUs / 1000));
        }
    }

    private static boolean isRepeat(LoggedMessage message, LoggedMessage other) {
        return message.from().equals(other.from())
                && message.to().equals(other.to())
                && message.outcome() == other.outcome()
                && message.body().equals(other.body());
    }

    private static String line(LoggedMessage message) {
        String fate = MessageText.isLost(message) ? message.outcome().label() : "";
        String way = "%3s > %-3s %-7s %s ".formatted(message.from(), message.to(), fate, message.type());
        return ProgramDiagnostic.formatTimeOfDay(message.loggedUs() / 1000) + "  "
                + TextWidth.cut(MessageText.shown(way) + MessageText.gist(message), LINE_COLUMNS);
    }

    private static boolean isOfClient(LoggedMessage message) {
        return LoggedMessage.isClient(message.from()) || LoggedMessage.isClient(message.to());
    }

    private long wallUs(long timeNs) {
        return startMs * 1000 + (timeNs - startNs) / 1000;
    }
}
