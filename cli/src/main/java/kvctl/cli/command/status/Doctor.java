package kvctl.cli.command.status;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import kvctl.cli.core.output.Color;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Console;
import kvctl.cli.core.output.Rows;
import kvctl.cli.core.output.TextWidth;
import kvctl.cli.core.shell.Connection;
import kvctl.cli.core.shell.Settings;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.shell.Target;
import kvctl.cli.core.syntax.Words;
import kvctl.client.KvException;
import kvctl.client.Machines;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.Endpoints;
import kvctl.cluster.view.ClusterView;
import kvctl.cluster.view.WipedNode;
import kvctl.protocol.Build;
import kvctl.protocol.FileFlaw;
import kvctl.protocol.Tls;
import kvctl.text.Bytes;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import picocli.CommandLine.Command;

/**
 * The {@code doctor} command, which gathers information about a cluster and its machines, runs {@link DoctorChecks} on
 * it and prints the findings.
 */
@Command(
        name = "doctor",
        header = "Check a cluster and its machines, and say what to do about each finding.",
        description =
                "%nIt checks the nodes, their groups and links, the owner and rights of folders, free space, open files, "
                        + "clocks, certificates, versions, active faults and the age of the last backup. It changes "
                        + "nothing.%n%nA finding is ok, a warning (the cluster serves, but needs attention) or a problem "
                        + "(something has failed, or is about to). The exit code is 10 if there is a problem, and 0 "
                        + "otherwise.",
        footer = {
            "  Check the current cluster:",
            "    kvctl doctor",
            "  One line of JSON for each finding:",
            "    kvctl doctor -o ndjson"
        })
public final class Doctor implements Callable<Integer> {
    private static final int LEVEL_COLUMNS = 9;
    private static final int CHECK_COLUMNS = 14;
    private static final int TEXT_COLUMNS_LEAST = 30;

    private final Shell shell;

    public Doctor(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() {
        shell.refuseRaw("doctor");
        List<Finding> findings = examine(Target.find(shell.console().env(), shell.settings()));
        show(findings);
        long problems = findings.stream()
                .filter(finding -> finding.level() == Finding.Level.PROBLEM)
                .count();
        if (problems > 0) {
            throw new UserException(
                    ExitCode.EXPECTATION,
                    problems == 1 ? "1 problem was found." : problems + " problems were found.",
                    null);
        }
        return 0;
    }

    private List<Finding> examine(Target target) {
        Connection connection;
        ClusterView view;
        try {
            connection = shell.connection();
            view = connection.viewForDecision();
        } catch (KvException | UserException e) {
            UserException known = shell.errors().known(e);
            String advice = known.hint() == null
                    ? "Look at the processes of the nodes, and at their logs."
                    : DoctorChecks.sentence(known.hint());
            return DoctorChecks.without(here(target, List.of()), known.getMessage(), advice);
        }
        long limitMs = shell.settings().requestMs();
        Map<Integer, String> builds = connection.ask(client -> view.versions(client, limitMs));
        return DoctorChecks.of(
                here(target, WipedNode.among(view, target.dir())), view, builds, answers(connection, view));
    }

    /** Fetches the host health of each node that responds, keyed by node name in shard map order. */
    private Map<String, DoctorChecks.Answer> answers(Connection connection, ClusterView view) {
        return view.byName(connection.ask(client -> view.askEach(id -> {
            long askedMs = System.currentTimeMillis();
            return Machines.vitals(client, id, shell.settings().requestMs())
                    .thenApply(vitals -> new DoctorChecks.Answer(vitals, askedMs, System.currentTimeMillis()));
        })));
    }

    /** Returns {@code kvctl} followed by the options needed to reach this cluster, for use in suggested commands. */
    private String command() {
        Settings settings = shell.settings();
        return "kvctl" + option("-c", settings.cluster())
                + option("--tls", settings.access().tls())
                + option("--token-file", settings.access().tokenFile());
    }

    private static String option(String name, String value) {
        return value == null ? "" : " " + name + " " + Words.quoted(value);
    }

    private DoctorChecks.Here here(Target target, List<String> wiped) {
        ClusterDir dir = target.dir();
        Map<String, List<FileFlaw>> data = new LinkedHashMap<>();
        List<Path> secrets = new ArrayList<>();
        if (dir != null) {
            Endpoints endpoints = dir.endpoints();
            endpoints.nodes().forEach(node -> data.put(node.name(), FileFlaw.ofData(dir.dataDir(node.name()))));
            secrets.addAll(secretsIn(endpoints.tokens().isEmpty() ? dir.tokensDir() : Path.of(endpoints.tokens())));
        }
        Path tls = target.credentials().folder();
        if (tls != null) {
            secrets.addAll(secretsIn(tls));
        }
        if (shell.settings().access().tokenFile() != null) {
            secrets.add(Path.of(shell.settings().access().tokenFile()));
        }
        return new DoctorChecks.Here(
                target.name(),
                command(),
                Build.CURRENT.name(),
                System.currentTimeMillis(),
                dir != null,
                data,
                wiped,
                secrets.stream()
                        .flatMap(file -> FileFlaw.ofSecret(file).stream())
                        .distinct()
                        .toList(),
                tls == null ? null : ends(tls));
    }

    private static List<Path> secretsIn(Path folder) {
        try (Stream<Path> files = Files.list(folder)) {
            return files.filter(file -> file.toString().endsWith(".token")
                            || file.toString().endsWith("-key.pem"))
                    .sorted()
                    .toList();
        } catch (IOException e) {
            return List.of(); // Connecting fails in this case too, and reports the reason.
        }
    }

    private static Tls.Ends ends(Path folder) {
        try {
            return Tls.ends(folder, "client");
        } catch (IOException e) {
            return null; // A client need not have a certificate, and a corrupt one is reported when connecting.
        }
    }

    void show(List<Finding> findings) {
        if (shell.writesTable()) {
            findings.forEach(this::draw);
            return;
        }
        try (Rows rows = shell.rows(
                "doctor",
                Column.text("level"),
                Column.text("check"),
                Column.text("node"),
                Column.text("finding"),
                Column.text("advice"))) {
            findings.forEach(
                    each -> rows.row(each.level().word(), each.check(), each.node(), each.text(), each.advice()));
        }
    }

    /** Prints one finding as wrapped text, because a table would truncate its sentences at the edge of the terminal. */
    private void draw(Finding finding) {
        Console console = shell.console();
        Color ink = switch (finding.level()) {
            case OK -> Color.GREEN;
            case WARNING -> Color.YELLOW;
            case PROBLEM -> Color.RED;
        };
        String before = console.paint(ink, TextWidth.fit(finding.level().word(), LEVEL_COLUMNS))
                + TextWidth.fit(finding.check(), CHECK_COLUMNS);
        String indent = " ".repeat(LEVEL_COLUMNS + CHECK_COLUMNS);
        for (String line : lines(finding.text())) {
            console.line(before + line);
            before = indent;
        }
        if (finding.advice() != null) {
            lines(finding.advice()).forEach(line -> console.line(indent + console.paint(Color.CYAN, line)));
        }
    }

    /**
     * Escapes control characters in the text and wraps it to the terminal width. Paths and rejection messages come from
     * other machines, and the terminal would interpret any control characters in them.
     */
    private List<String> lines(String text) {
        int columns = shell.console().outIsTty() ? shell.console().columns() : 0;
        int room = columns - LEVEL_COLUMNS - CHECK_COLUMNS;
        return text.lines()
                .map(line -> Bytes.toPrintable(Bytes.of(line.strip()), true))
                // Commands are not wrapped, so that they can be copied.
                .flatMap(line -> room < TEXT_COLUMNS_LEAST || line.matches("(kvctl|chmod|sudo) .*")
                        ? Stream.of(line)
                        : TextWidth.wrapped(line, room).stream())
                .toList();
    }
}
