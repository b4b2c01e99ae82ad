package kvctl.cli.verify.program;

import static kvctl.cluster.process.ExternalProgramCommand.shellQuote;

import java.io.IOException;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import kvctl.check.History;
import kvctl.check.HistoryFormat;
import kvctl.cli.core.monitor.MessageFormatter;
import kvctl.cli.core.monitor.MessageLogReader;
import kvctl.cluster.process.EmbeddedProgramCluster;
import kvctl.node.external.ExternalProgramDiagnostic;

/** Collects the steps of a scenario, and saves them with the other evidence if the scenario fails. */
final class FailureFiles {
    private static final Path ROOT = Path.of("verify-failures");

    private final Path directory;
    private final List<Step> steps = new ArrayList<>();

    private record Step(long atMs, String text) {}

    FailureFiles(String scenario) {
        this.directory = ROOT.resolve(scenario);
    }

    Path directory() {
        return directory;
    }

    void addStep(String text) {
        steps.add(new Step(System.currentTimeMillis(), text));
    }

    /**
     * Writes the files, replacing those of an earlier failure.
     *
     * @param cluster the scenario's cluster, which must have been stopped
     * @param rerunCommand the shell command that runs the scenario again
     */
    void write(EmbeddedProgramCluster cluster, History history, String explanation, String rerunCommand)
            throws IOException {
        Files.createDirectories(directory);
        List<String> script = new ArrayList<>(List.of("#!/bin/sh", "# " + explanation, "#"));
        steps.forEach(step -> script.add("# " + formatStep(step)));
        script.add("cd " + shellQuote(Path.of("").toAbsolutePath().toString()) + " && exec " + rerunCommand);
        Files.write(directory.resolve("rerun.sh"), script).toFile().setExecutable(true);
        try (Writer out = Files.newBufferedWriter(directory.resolve("history.json"))) {
            HistoryFormat.JSON.write(history, out);
        }
        writeMessages(cluster.messageLogDir());
        for (String node : cluster.nodes()) {
            if (Files.exists(cluster.logFile(node))) {
                Files.copy(
                        cluster.logFile(node), directory.resolve(node + ".log"), StandardCopyOption.REPLACE_EXISTING);
            }
        }
    }

    /** Writes the messages and the steps in chronological order. */
    private void writeMessages(Path messageLogDir) throws IOException {
        List<Map.Entry<Long, String>> lines = new ArrayList<>();
        steps.forEach(step -> lines.add(Map.entry(step.atMs(), "== " + formatStep(step))));
        new MessageLogReader(messageLogDir)
                .readForward(
                        0,
                        message ->
                                lines.add(Map.entry(message.loggedUs() / 1000, MessageFormatter.formatLine(message))));
        lines.sort(Map.Entry.comparingByKey());
        Files.write(
                directory.resolve("messages.txt"),
                lines.stream().map(Map.Entry::getValue).toList());
    }

    private static String formatStep(Step step) {
        return ExternalProgramDiagnostic.formatTimeOfDay(step.atMs()) + "  " + step.text();
    }
}
