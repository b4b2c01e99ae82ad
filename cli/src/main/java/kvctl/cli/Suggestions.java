package kvctl.cli;

import java.text.Normalizer;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.function.Predicate;
import kvctl.cli.command.repl.MetaCommands;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.syntax.CommandTable;
import kvctl.cli.core.syntax.Words;
import picocli.CommandLine.Model.CommandSpec;

/**
 * Suggests corrections for an unknown command or option. A read-only command is suggested for any similar input. A
 * command or option that modifies data or injects a fault is suggested only for a single typo in its own name.
 */
final class Suggestions {
    /**
     * Command names from other tools that have no kvctl equivalent, or more than one. They never get a spelling
     * suggestion.
     */
    private static final List<String> NOTHING_HERE =
            List.of("clear", "head", "heap", "lease", "mode", "more", "parse", "snapshot", "step");

    private static final List<String> NOTHING_IN_CLUSTER =
            List.of("clear", "purge", "delete", "rm", "remove", "destroy");

    private static final Set<String> HARMFUL_OPTIONS =
            Set.of("--all", "--apply", "--insecure", "--no-keep-quorum", "--prefix", "--purge", "--yes");

    private Suggestions() {}

    /**
     * Returns {@code " Did you mean 'x'?"} for an unknown command, or an empty string if there is no suitable
     * suggestion.
     */
    static String command(Shell shell, CommandSpec below, String word) {
        String typed = narrow(word).toLowerCase(Locale.ROOT).replaceFirst("^[$%>#*\u2022]+", "");
        boolean isRoot = below.parent() == null;
        if (isRoot && shell.isRepl() && !typed.equals("set") && MetaCommands.NAMES.contains("\\" + typed)) {
            return question(List.of("\\" + typed));
        }
        List<String> known = new ArrayList<>(below.subcommands().keySet());
        if (isRoot && shell.isRepl()) {
            known.addAll(List.of("history", "clear"));
        }
        boolean isCluster = below.name().equals("cluster");
        boolean isForeign = (isCluster ? NOTHING_IN_CLUSTER : NOTHING_HERE).contains(typed);
        List<String> translated = new ArrayList<>();
        for (CommandTable.Row row : CommandTable.rows()) {
            if ((isCluster ? row.elsewhereBelow() : row.elsewhere()).contains(typed)) {
                isForeign = true;
                String ours = isCluster ? row.name().substring("cluster ".length()) : row.name();
                if (isRoot || known.contains(ours)) {
                    translated.add(ours);
                }
            }
        }
        return question(isForeign ? translated : near(typed, known, name -> !isHarmless(below, isRoot, name)));
    }

    private static boolean isHarmless(CommandSpec below, boolean isRoot, String name) {
        CommandTable.Row row = isRoot ? CommandTable.of(name) : CommandTable.of(below.name(), name);
        return row != null && row.effect() == CommandTable.Effect.READS;
    }

    /**
     * Returns {@code " Did you mean '--x'?"} for an unknown option, or an empty string if there is no suitable
     * suggestion.
     */
    static String option(String typed, List<String> known) {
        return question(near(narrow(typed), known, HARMFUL_OPTIONS::contains));
    }

    /** Converts full-width letters, which Chinese and Japanese keyboards can produce, to their ASCII equivalents. */
    private static String narrow(String typed) {
        return Normalizer.normalize(typed, Normalizer.Form.NFKC);
    }

    private static List<String> near(String typed, List<String> known, Predicate<String> isHarmful) {
        String best = null;
        int least = Integer.MAX_VALUE;
        for (String name : known) {
            int distance = Words.distance(typed, name);
            boolean harmful = isHarmful.test(name);
            boolean sameBeginning = typed.regionMatches(0, name, 0, name.startsWith("--") ? 3 : 1);
            boolean near = harmful ? distance <= 1 && sameBeginning : distance <= Math.max(1, typed.length() / 3);
            int rank = 2 * distance + (harmful ? 1 : 0);
            if (near && rank < least) {
                best = name;
                least = rank;
            }
        }
        return best == null ? List.of() : List.of(best);
    }

    private static String question(List<String> meant) {
        return meant.isEmpty() ? "" : " Did you mean '" + String.join("' or '", meant) + "'?";
    }
}
