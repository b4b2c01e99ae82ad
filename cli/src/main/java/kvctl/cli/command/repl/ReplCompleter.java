package kvctl.cli.command.repl;

import java.io.File;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import kvctl.cli.core.options.HomeFolder;
import kvctl.cli.core.output.Format;
import kvctl.cli.core.shell.Consistency;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.syntax.CommandTable;
import kvctl.cli.core.syntax.PastePrefix;
import kvctl.cli.core.syntax.Words;
import kvctl.cluster.local.Checkpoint;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.Home;
import kvctl.cluster.view.ClusterView;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.ShardMap;
import kvctl.text.Bytes;
import kvctl.text.ExitCode;
import org.jline.reader.Candidate;
import org.jline.reader.Completer;
import org.jline.reader.LineReader;
import org.jline.reader.ParsedLine;
import picocli.CommandLine;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/**
 * Provides tab completion for the REPL. It walks the command tree to the argument under the cursor, and uses that
 * argument's label (such as {@code KEY} or {@code NODE}) to decide which values to offer. It waits at most
 * {@value #KEYS_WAIT_MS} ms for the cluster, even if the cluster is unresponsive.
 */
final class ReplCompleter implements Completer {
    private static final int KEYS_WAIT_MS = 150;
    private static final int KEYS_MOST = 50;
    private static final int DESCRIPTION_MOST = 60;

    private final CommandLine root;
    private final ClusterPoll poll;
    private final Shell shell;

    ReplCompleter(Shell shell, CommandLine root, ClusterPoll poll) {
        this.shell = shell;
        this.root = root;
        this.poll = poll;
    }

    @Override
    public void complete(LineReader reader, ParsedLine line, List<Candidate> candidates) {
        List<String> words = line.words();
        String word = line.word();
        if (words.get(0).startsWith("\\")) {
            backslash(words, word, candidates);
        } else {
            command(words, PastePrefix.before(words.toArray(String[]::new)), word, candidates);
        }
    }

    private void backslash(List<String> words, String word, List<Candidate> candidates) {
        String name = words.get(0);
        if (words.size() == 1) {
            MetaCommands.NAMES.forEach(each -> candidates.add(candidate(each, "repl", MetaCommands.describe(each))));
        } else if (name.equals("\\watch")) {
            int first = words.size() > 2 && words.get(1).matches("[0-9.]+(ms|s|m)?") ? 2 : 1;
            command(words, first, word, candidates);
        } else if (words.size() == 2) {
            switch (name) {
                case "\\i", "\\o" -> files(word, candidates);
                case "\\format" -> formats(candidates);
                case "\\set" -> ReplSettings.names().forEach(each -> candidates.add(candidate(each, "settings", null)));
                case "\\timing", "\\x" -> words(candidates, "on", "off");
                default -> {}
            }
        } else if (words.size() == 3 && name.equals("\\set")) {
            values(words.get(1).equals("read") ? "LEVEL" : words.get(1).equals("ack") ? "WHO" : "", word, candidates);
        }
    }

    private void command(List<String> words, int first, String word, List<Candidate> candidates) {
        CommandSpec spec = root.getCommandSpec();
        int positional = 0;
        OptionSpec open = null;
        for (int i = first; i < words.size() - 1; i++) {
            String each = words.get(i);
            if (open != null) {
                open = null;
            } else if (each.startsWith("-") && each.length() > 1) {
                OptionSpec option = spec.optionsMap().get(each);
                open = option != null && option.arity().max() > 0 ? option : null;
            } else if (positional == 0 && InputAliases.command(spec.commandLine(), each) != null) {
                spec = InputAliases.command(spec.commandLine(), each).getCommandSpec();
            } else if (spec.parser().stopAtPositional()
                    && (positional > 0 || root.getSubcommands().containsKey(each))) {
                command(words, i, word, candidates); // Completes the nested command of a wrapper such as "expect".
                return;
            } else {
                positional++;
            }
        }
        if (open != null) {
            values(open, word, candidates);
        } else if (word.startsWith("--") && word.contains("=")) {
            OptionSpec option = spec.optionsMap().get(word.substring(0, word.indexOf('=')));
            if (option != null && option.paramLabel().equals("FORMAT")) {
                for (Format format : Format.values()) {
                    candidates.add(candidate(option.longestName() + "=" + format.word(), null, null));
                }
            }
        } else if (word.startsWith("-")) {
            options(spec, candidates);
        } else if (!spec.subcommands().isEmpty() && positional == 0) {
            subcommands(spec, candidates);
            if (spec == root.getCommandSpec() && words.size() - first == 1 && first == 0) {
                candidates.add(candidate("exit", "repl", "Leave."));
            }
        } else {
            int at = positional;
            spec.positionalParameters().stream()
                    .filter(each -> each.index().contains(at))
                    .filter(each -> at > 0
                            || !each.paramLabel()
                                    .equals("GROUP NODE")) // The first argument is the name of a new group,
                    // which cannot be completed.
                    .findFirst()
                    .ifPresent(each -> values(each, word, candidates));
        }
    }

    private void options(CommandSpec spec, List<Candidate> candidates) {
        for (OptionSpec option : spec.options()) {
            if (!option.hidden()) {
                String[] text = option.description();
                String group =
                        option.inherited() || spec == root.getCommandSpec() ? "options of all commands" : "options";
                candidates.add(candidate(option.longestName(), group, text.length == 0 ? null : text[0]));
            }
        }
    }

    private static void subcommands(CommandSpec spec, List<Candidate> candidates) {
        spec.subcommands().forEach((name, sub) -> {
            String[] header = sub.getCommandSpec().usageMessage().header();
            candidates.add(candidate(name, "commands", header.length == 0 ? null : header[0]));
        });
    }

    private void values(ArgSpec argument, String word, List<Candidate> candidates) {
        if (argument.paramLabel().equals("STEP")) {
            values("KEY", word, candidates); // A transaction step can contain keys as well as the keywords of "txn".
        }
        if (argument.completionCandidates() == null || argument.type().isEnum()) {
            values(argument.paramLabel(), word, candidates);
        } else {
            String before = word.substring(0, word.lastIndexOf(',') + 1);
            argument.completionCandidates().forEach(each -> words(candidates, before + each));
        }
    }

    /**
     * Adds completion candidates for an argument with the given parameter label, such as {@code KEY} or {@code NODE}.
     */
    private void values(String label, String word, List<Candidate> candidates) {
        switch (label) {
            case "KEY", "PREFIX" -> {
                for (byte[] key : poll.keys(word, KEYS_MOST, KEYS_WAIT_MS)) {
                    candidates.add(key(key));
                }
            }
            case "NODE" -> {
                nodes(candidates);
                leaders("", word, candidates);
            }
            case "GROUP NODE" -> nodes(candidates);
            case "SIDE", "LINK", "LINK TIME", "LINK CHANCE" -> ends(word, candidates);
            case "ID" -> {
                ClusterView view = poll.latest().view();
                words(candidates, view == null ? new String[0] : view.faults().toArray(String[]::new));
            }
            case "GROUP" -> dataGroups(candidates);
            case "FILE" -> files(word, candidates);
            case "FORMAT" -> formats(candidates);
            case "WHEN" -> words(candidates, "auto", "always", "never");
            case "LEVEL" -> words(candidates, Consistency.LEVELS.toArray(String[]::new));
            case "WHO" -> words(candidates, Consistency.ACKS.toArray(String[]::new));
            case "SHELL" -> words(candidates, "bash", "zsh", "fish");
            case "STATE" -> {
                words(candidates, "healthy", "migrated");
                leaders("", word, candidates);
            }
            case "NAME" ->
                ClusterDir.all(Home.of(shell.console().env())).stream()
                        .filter(ClusterDir::exists)
                        .forEach(dir -> candidates.add(candidate(dir.name(), "clusters", null)));
            case "CHECKPOINT" ->
                ClusterDir.all(Home.of(shell.console().env())).stream()
                        .filter(dir -> dir.name().equals(poll.latest().name()))
                        .flatMap(dir -> Checkpoint.all(dir).stream())
                        .forEach(each -> candidates.add(candidate(each.name(), "checkpoints", null)));
            case "COMMAND", "COMMAND VALUE" -> {
                subcommands(root.getCommandSpec(), candidates);
                if (label.equals("COMMAND")) {
                    words(candidates, "exit-codes");
                    CommandTable.groups().forEach(group -> words(candidates, group.name()));
                }
            }
            case "CODE" -> {
                for (ExitCode code : ExitCode.values()) {
                    candidates.add(candidate(code.name(), "exit codes", code.meaning()));
                }
            }
            default -> {}
        }
    }

    private static Candidate key(byte[] key) {
        String text = Bytes.toText(key);
        return new Candidate(text, Bytes.toPrintable(key, false), "keys", null, null, null, true);
    }

    private void nodes(List<Candidate> candidates) {
        ClusterView view = poll.latest().view();
        if (view != null) {
            for (ClusterView.Node node : view.nodes()) {
                candidates.add(candidate(node.place().name(), "nodes", describe(view, node)));
            }
        }
    }

    /**
     * Adds completion candidates for an endpoint of a network link. Nodes are also offered after a separator, as in
     * {@code n1>}, {@code n1-} and {@code n1,}.
     */
    private void ends(String word, List<Candidate> candidates) {
        // The hyphen in "leader-of" and "follower-of" does not separate the endpoints of a link.
        String plain = word.replaceAll("(leader|follower)-of", "$1_of");
        int end = Math.max(plain.lastIndexOf(','), Math.max(plain.lastIndexOf('>'), plain.lastIndexOf('-')));
        String before = word.substring(0, end + 1);
        ClusterView view = poll.latest().view();
        if (view != null) {
            view.nodes().forEach(node -> words(candidates, before + node.place().name()));
            leaders(before, word, candidates);
            words(candidates, before + "all");
        }
    }

    /**
     * Adds the node selectors {@code leader:GROUP} and {@code leader-of:KEY} as completion candidates. Keys are offered
     * only after {@code leader-of:} has been typed.
     */
    private void leaders(String before, String word, List<Candidate> candidates) {
        groups().forEach(group ->
                candidates.add(candidate(before + "leader:" + group, "nodes", "the leader of " + group)));
        String ofKey = before + "leader-of:";
        if (word.startsWith(ofKey)) {
            for (byte[] key : poll.keys(word.substring(ofKey.length()), KEYS_MOST, KEYS_WAIT_MS)) {
                String text = Bytes.toText(key);
                candidates.add(new Candidate(
                        ofKey + text, ofKey + Bytes.toPrintable(key, false), "keys", null, null, null, true));
            }
        } else {
            candidates.add(new Candidate(ofKey, ofKey, "nodes", "the leader of a key's group", null, null, false));
        }
    }

    private static String describe(ClusterView view, ClusterView.Node node) {
        if (!node.isUp()) {
            return "x down";
        }
        List<String> led = node.status().replicas().stream()
                .filter(replica -> node.equals(view.leader(replica.groupId())))
                .map(NodeStatus.Replica::group)
                .toList();
        return led.isEmpty() ? "up" : "* leads " + String.join(", ", led);
    }

    private List<String> groups() {
        ClusterView view = poll.latest().view();
        return view == null
                ? List.of()
                : view.map().groups().stream().map(ShardMap.Group::name).toList();
    }

    private void dataGroups(List<Candidate> candidates) {
        ClusterView view = poll.latest().view();
        if (view == null) {
            return;
        }
        for (ShardMap.Group group : view.map().dataGroups()) {
            int shards = (int) Arrays.stream(view.map().shardGroups())
                    .filter(owner -> owner == group.groupId())
                    .count();
            candidates.add(candidate(group.name(), "groups", Words.count(shards, "shard")));
        }
    }

    private static void formats(List<Candidate> candidates) {
        for (Format format : Format.values()) {
            candidates.add(candidate(format.word(), "formats", null));
        }
    }

    private static void words(List<Candidate> candidates, String... words) {
        for (String word : words) {
            candidates.add(candidate(word, null, null));
        }
    }

    private void files(String word, List<Candidate> candidates) {
        if (word.equals("~")) {
            candidates.add(new Candidate("~/", "~/", "files", null, null, null, false));
            return;
        }
        int slash = word.lastIndexOf('/');
        String before = slash < 0 ? "" : word.substring(0, slash + 1);
        File[] found = new File(before.isEmpty() ? "." : HomeFolder.named(shell, before)).listFiles();
        if (found == null) {
            return;
        }
        for (File file : found) {
            boolean dir = file.isDirectory();
            if (!file.getName().startsWith(".") || word.startsWith(before + ".")) {
                String path = before + file.getName() + (dir ? "/" : "");
                candidates.add(new Candidate(path, file.getName() + (dir ? "/" : ""), "files", null, null, null, !dir));
            }
        }
    }

    private static Candidate candidate(String value, String group, String description) {
        String text = description == null ? null : shortened(description);
        return new Candidate(value, value, group, text, null, null, true);
    }

    private static String shortened(String description) {
        int end = description.indexOf(". ");
        String first = (end < 0 ? description : description.substring(0, end)).strip();
        String plain = first.endsWith(".") ? first.substring(0, first.length() - 1) : first;
        plain = plain.length() > DESCRIPTION_MOST ? plain.substring(0, DESCRIPTION_MOST - 1) + "…" : plain;
        return plain.isEmpty() || plain.startsWith("*") ? plain : lowered(plain);
    }

    private static String lowered(String text) {
        return text.substring(0, 1).toLowerCase(Locale.ROOT) + text.substring(1);
    }
}
