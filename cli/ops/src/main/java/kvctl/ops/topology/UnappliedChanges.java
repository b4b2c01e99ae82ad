package kvctl.ops.topology;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.StoredTopology;
import kvctl.node.topology.Topology;
import kvctl.node.topology.TopologyException;
import kvctl.node.topology.TopologyFile;
import kvctl.ops.TopologyFiles;
import kvctl.ops.launch.ClusterStartPlan;
import kvctl.ops.output.ResultOutput;
import kvctl.text.ExitCode;
import kvctl.text.Suggestion;
import kvctl.text.Text;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;

/**
 * A report on the parts of a topology file that are not in effect in the running cluster.
 *
 * @param message one sentence that names the settings
 * @param hint the command that applies them, followed by whatever else that command would change
 */
public record UnappliedChanges(String message, Text hint) {
    /**
     * Compares a cluster with the file that was last given to {@code cluster up}. Returns null if they match or there
     * is no such file.
     */
    public static @Nullable UnappliedChanges find(ClusterDir dir) {
        return find(dir, true);
    }

    private static @Nullable UnappliedChanges find(ClusterDir dir, boolean includeMembers) {
        StoredTopology.Source source = StoredTopology.readSource(dir);
        if (source == null || !dir.running()) {
            return null;
        }
        Topology desired;
        try {
            desired = StoredTopology.readUserFile(dir, TopologyFile.read(source.file()));
        } catch (TopologyException e) {
            return new UnappliedChanges(
                    source.file() + " has errors, so its settings may not be in effect.",
                    Text.of(Suggestion.of("cluster up -f", source.file(), "--dry-run"), " shows them"));
        }
        return describes(desired, source, dir)
                ? compare(new TopologyDiff(dir, source.file(), desired), includeMembers)
                : null;
    }

    /** Returns false for a file that now has another cluster name. */
    private static boolean describes(Topology desired, StoredTopology.Source source, ClusterDir dir) {
        return desired.cluster().equals(source.declaredName())
                || desired.cluster().equals(dir.name());
    }

    /**
     * Refuses to start nodes with the stored settings if the cluster's file asks for protection that they lack. The
     * nodes would admit clients that the user believes to be locked out.
     */
    public static void requireProtection(ClusterDir dir) {
        StoredTopology.Source source = StoredTopology.readSource(dir);
        if (source == null) {
            return;
        }
        Topology desired;
        List<String> missing;
        try {
            desired = StoredTopology.readUserFile(dir, TopologyFile.read(source.file()));
            missing = listMissingProtection(StoredTopology.read(dir).service(), desired.service());
        } catch (TopologyException e) {
            return; // The settings of an invalid file are unknown, so it gets a warning after the start.
        }
        if (missing.isEmpty() || !describes(desired, source, dir)) {
            return;
        }
        UnappliedChanges changes = find(dir, false);
        Text hint = changes != null ? changes.hint() : hintToStart(dir, source.file(), desired);
        throw new UserException(
                ExitCode.CONFIG,
                describe(source.file(), missing) + " No node was started or stopped.",
                hint.append("\nto keep the previous settings instead, undo the change in the file"));
    }

    private static Text hintToStart(ClusterDir dir, Path file, Topology desired) {
        Text hint = Text.of(suggestUp(dir, file, desired), " starts the cluster with them");
        boolean keepsLayout = ClusterStartPlan.hasSameDataLayout(desired, StoredTopology.read(dir))
                || ClusterStartPlan.isAlreadyApplied(dir, desired);
        return keepsLayout ? hint : hint.append(", once the file has the cluster's nodes, groups and shards again");
    }

    private static List<String> listMissingProtection(Topology.Service stored, Topology.Service desired) {
        List<String> names = new ArrayList<>();
        if (stored.allowsOtherUsers() && !desired.allowsOtherUsers()) {
            names.add("allow_other_users");
        }
        if (isNewDirectory(stored.tls(), desired.tls())) {
            names.add("tls");
        }
        if (isNewDirectory(stored.tokens(), desired.tokens())) {
            names.add("tokens");
        }
        return names;
    }

    private static boolean isNewDirectory(String stored, String desired) {
        return !desired.isEmpty() && !TopologyFiles.realPath(desired).equals(TopologyFiles.realPath(stored));
    }

    private static String describe(Path file, List<String> names) {
        return "These settings in " + file + " are not in effect: " + String.join(", ", names) + ".";
    }

    private static Suggestion suggestUp(ClusterDir dir, Path file, Topology desired) {
        Suggestion up = Suggestion.of("cluster up -f", file);
        return desired.cluster().equals(dir.name()) ? up : up.with("--name", dir.name());
    }

    /**
     * Prints a warning if the cluster differs from its file. Quiet mode does not hide it, because the user believes
     * that the file is in effect.
     *
     * @param includeMembers whether to report different nodes and groups as well as different settings
     */
    public static void warnIfAny(ResultOutput output, ClusterDir dir, boolean includeMembers) {
        UnappliedChanges changes = find(dir, includeMembers);
        if (changes != null) {
            changes.print(output);
        }
    }

    /** Returns the report for a running cluster and its file, or null if they match. */
    public static @Nullable UnappliedChanges compare(TopologyDiff diff, boolean includeMembers) {
        Topology stored = StoredTopology.read(diff.dir());
        SettingsDiff settings = new SettingsDiff(diff.dir(), diff.desired());
        List<String> fixed = TopologyDiff.changedFixedSettings(stored, diff.desired());
        List<String> names = new ArrayList<>(fixed);
        names.addAll(settings.names());
        boolean membersChanged = fixed.isEmpty() && diff.haveMembersChanged();
        if (includeMembers && membersChanged) {
            names.add("nodes or groups");
        }
        if (names.isEmpty()) {
            return null;
        }
        String message = describe(diff.file(), names);
        Suggestion up = suggestUp(diff.dir(), diff.file(), diff.desired());
        Text downAndUp = Text.of(Suggestion.of("cluster down", diff.dir().name()), ", then ", up);
        if (!fixed.isEmpty()) {
            return new UnappliedChanges(
                    message,
                    Text.of(
                            String.join(", ", fixed) + " can't change while the cluster has data; ",
                            up,
                            " shows the options"));
        } else if (stored.program() != null || diff.desired().program() != null) {
            return new UnappliedChanges(message, downAndUp);
        } else if (settings.restartLosesData()) {
            return new UnappliedChanges(
                    message,
                    Text.of(
                            "a restart would lose the data, which is in memory, so save it first: ",
                            Suggestion.of("backup FILE"),
                            "; then ",
                            downAndUp));
        }
        List<CharSequence> hint = new ArrayList<>();
        hint.add(Text.of(
                up.with("--apply"),
                " applies them",
                settings.names().isEmpty() ? "" : " " + settings.describeRestart()));
        List<Suggestion> commands = diff.membershipCommands();
        if (!commands.isEmpty()) {
            hint.add("it also makes the nodes and groups match the file, with these commands:");
            commands.forEach(command -> hint.add(Text.of("  ", command)));
            if (!membersChanged && !stored.isInMemory()) {
                hint.add(Text.of("to keep the current nodes and groups instead: ", downAndUp));
            }
        }
        return new UnappliedChanges(message, Text.join("\n", hint));
    }

    public void print(ResultOutput output) {
        output.console().printErr(message);
        output.console().printErr("hint: " + output.formatHint(hint).replace("\n", "\n      "));
    }

    public UserException toException(ExitCode code) {
        return new UserException(code, message, hint);
    }
}
