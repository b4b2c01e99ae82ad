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
 * @param edits the source replacements that introduce the bug
 */
public record Mutant(
        String hazard,
        String name,
        String file,
        SimulatorKind simulator,
        int seedBudget,
        long firstSeed,
        List<Edit> edits) {
    private static final String RESOURCE_NAME = "mutants.txt";

    /**
     * Replaces the source lines {@code before} with {@code after}. Lines are compared without leading and trailing
     * whitespace, so that indentation does not matter.
     */
    public record Edit(List<String> before, List<String> after) {}

    /** Loads all mutants from {@code mutants.txt}, in file order. */
    public static List<Mutant> loadAll() throws IOException {
        try (InputStream in = Objects.requireNonNull(Mutant.class.getResourceAsStream(RESOURCE_NAME), RESOURCE_NAME)) {
            return parseAll(new String(in.readAllBytes(), StandardCharsets.UTF_8));
        }
    }

    /**
     * Parses a list of mutants that are separated by blank lines. The header of {@code mutants.txt} describes the
     * format.
     */
    static List<Mutant> parseAll(String text) {
        return Arrays.stream(text.split("\n\n+"))
                .map(block -> block.lines()
                        .filter(line -> !line.startsWith("#"))
                        .map(String::strip)
                        .filter(line -> !line.isEmpty())
                        .toList())
                .filter(lines -> !lines.isEmpty())
                .map(Mutant::parseMutant)
                .toList();
    }

    private static Mutant parseMutant(List<String> lines) {
        if (lines.size() < 4) {
            throw new IllegalArgumentException("not a mutant: " + lines);
        }
        String[] title = lines.get(0).split(" ", 2);
        String[] simulatorFields = lines.get(2).split(" ");
        List<Edit> edits = new ArrayList<>();
        edits.add(new Edit(new ArrayList<>(), new ArrayList<>()));
        for (String line : lines.subList(3, lines.size())) {
            Edit edit = edits.get(edits.size() - 1);
            switch (line.charAt(0)) {
                case '-' -> edit.before.add(line.substring(1).strip());
                case '+' -> edit.after.add(line.substring(1).strip());
                case '.' -> edits.add(new Edit(new ArrayList<>(), new ArrayList<>()));
                default -> throw new IllegalArgumentException("line must start with -, + or ...: " + line);
            }
        }
        SimulatorKind simulator = SimulatorKind.valueOf(simulatorFields[0].toUpperCase(Locale.ROOT));
        int seedBudget = Integer.parseInt(simulatorFields[1]);
        long firstSeed = simulatorFields.length > 2 ? Long.parseLong(simulatorFields[2]) : 1;
        return new Mutant(title[0], title[1], lines.get(1), simulator, seedBudget, firstSeed, edits);
    }

    /**
     * Returns the text of the source file with this mutant's edits applied.
     *
     * @throws IllegalStateException if the production code has changed, so that an edit does not match exactly once
     */
    public String mutatedSource(Path root) throws IOException {
        List<String> lines = new ArrayList<>(Files.readAllLines(root.resolve(file)));
        for (Edit edit : edits) {
            List<Integer> matches = new ArrayList<>();
            for (int at = 0; at + edit.before.size() <= lines.size(); at++) {
                List<String> candidate = lines.subList(at, at + edit.before.size());
                if (candidate.stream().map(String::strip).toList().equals(edit.before)) {
                    matches.add(at);
                }
            }
            if (edit.before.isEmpty() || matches.size() != 1) {
                throw new IllegalStateException("%s must match at one place in %s, but matches at %d: %s"
                        .formatted(this, file, matches.size(), String.join(" ", edit.before)));
            }
            List<String> matched = lines.subList(matches.get(0), matches.get(0) + edit.before.size());
            matched.clear();
            matched.addAll(edit.after);
        }
        return String.join("\n", lines);
    }

    @Override
    public String toString() {
        return hazard + ", " + name;
    }
}
