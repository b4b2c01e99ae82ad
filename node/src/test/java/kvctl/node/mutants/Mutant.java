package kvctl.node.mutants;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Objects;

/**
 * A mutant for mutation testing: a deliberate bug that is injected into one production source file.
 *
 * @param hazard the id of the HAZARDS entry that the bug is an example of
 * @param name a description of the faulty behaviour
 * @param file the source file, relative to the project root
 * @param simulator the simulator that must detect the bug
 * @param seedBudget the number of seeds within which the bug must be detected
 * @param firstSeed the seed to start with, which is the fastest of those that detect the bug
 * @param checkCommand the arguments of a kvctl command that must detect the bug in real processes within a few seeds,
 *     or empty if that is not tested
 * @param edits the source replacements that introduce the bug
 */
public record Mutant(
        String hazard,
        String name,
        String file,
        Simulator simulator,
        int seeds,
        long firstSeed,
        List<String> check,
        List<Edit> edits) {
    private static final String LIST = "mutants.txt";

    /**
     * Replaces the source lines {@code before} with {@code after}. Lines are compared without leading and trailing
     * whitespace, so that indentation does not matter.
     */
    public record Edit(List<String> before, List<String> after) {}

    /** Loads all mutants from {@code mutants.txt}, in file order. */
    public static List<Mutant> all() throws IOException {
        try (InputStream in = Objects.requireNonNull(Mutant.class.getResourceAsStream(LIST), LIST)) {
            return read(new String(in.readAllBytes(), StandardCharsets.UTF_8));
        }
    }

    /**
     * Parses a list of mutants that are separated by blank lines. The header of {@code mutants.txt} describes the
     * format.
     */
    static List<Mutant> read(String text) {
        return Arrays.stream(text.split("\n\n+"))
                .map(block -> block.lines()
                        .filter(line -> !line.startsWith("#"))
                        .map(String::strip)
                        .filter(line -> !line.isEmpty())
                        .toList())
                .filter(lines -> !lines.isEmpty())
                .map(Mutant::one)
                .toList();
    }

    private static Mutant one(List<String> lines) {
        if (lines.size() < 4) {
            throw new IllegalArgumentException("not a mutant: " + lines);
        }
        String[] title = lines.get(0).split(" ", 2);
        String[] finder = lines.get(2).split(" ");
        List<String> check = List.of();
        List<Edit> edits = new ArrayList<>();
        edits.add(new Edit(new ArrayList<>(), new ArrayList<>()));
        for (String line : lines.subList(3, lines.size())) {
            Edit edit = edits.get(edits.size() - 1);
            switch (line.charAt(0)) {
                case '$' -> check = List.of(line.substring(1).strip().split(" "));
                case '-' -> edit.before.add(line.substring(1).strip());
                case '+' -> edit.after.add(line.substring(1).strip());
                case '.' -> edits.add(new Edit(new ArrayList<>(), new ArrayList<>()));
                default -> throw new IllegalArgumentException("neither $ nor - nor + nor ...: " + line);
            }
        }
        Simulator simulator = Simulator.valueOf(finder[0].toUpperCase(Locale.ROOT));
        int seeds = Integer.parseInt(finder[1]);
        long firstSeed = finder.length > 2 ? Long.parseLong(finder[2]) : 1;
        return new Mutant(title[0], title[1], lines.get(1), simulator, seeds, firstSeed, check, edits);
    }

    /**
     * Returns the text of the source file with this mutant's edits applied.
     *
     * @throws IllegalStateException if the production code has changed, so that an edit does not match exactly once
     */
    public String source(Path root) throws IOException {
        List<String> lines = new ArrayList<>(Files.readAllLines(root.resolve(file)));
        for (Edit edit : edits) {
            List<Integer> places = new ArrayList<>();
            for (int at = 0; at + edit.before.size() <= lines.size(); at++) {
                List<String> there = lines.subList(at, at + edit.before.size());
                if (there.stream().map(String::strip).toList().equals(edit.before)) {
                    places.add(at);
                }
            }
            if (edit.before.isEmpty() || places.size() != 1) {
                throw new IllegalStateException("%s is to be planted at one place of %s, not at %d: %s"
                        .formatted(this, file, places.size(), String.join(" ", edit.before)));
            }
            List<String> place = lines.subList(places.get(0), places.get(0) + edit.before.size());
            place.clear();
            place.addAll(edit.after);
        }
        return String.join("\n", lines);
    }

    @Override
    public String toString() {
        return hazard + ", " + name;
    }
}
