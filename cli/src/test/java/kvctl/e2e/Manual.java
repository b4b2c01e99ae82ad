package kvctl.e2e;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The runnable examples of one Markdown documentation page, in page order. Fenced blocks marked {@code sh} contain
 * commands that readers paste verbatim. A block marked {@code text} that follows with at most one line of intervening
 * prose shows the output of the last command.
 *
 * <p>YAML and Java blocks are sample files. Their file names are taken from the surrounding text
 * ({@code topology.yaml}) or from the class declaration ({@code class Hello}).
 */
final class Manual {
    private static final String FENCE = "```";
    private static final Pattern YAML = Pattern.compile("`([^`\\s/]+\\.yaml)`");
    private static final Pattern JAVA = Pattern.compile("public class (\\w+)");

    private final String file;
    private final List<Block> blocks = new ArrayList<>();
    private final List<Sample> samples = new ArrayList<>();

    /**
     * A block of commands that are pasted together.
     *
     * @param location the file name and line number of the block
     * @param expectedOutput the output of the last command, or empty if the page does not show it
     */
    record Block(String place, List<String> lines, List<String> result) {}

    /** A file that the page tells the reader to save. */
    record Sample(String name, String text) {}

    private Manual(String file) {
        this.file = file;
    }

    /**
     * Parses all Markdown pages under {@code root} and returns those that contain commands, with the top-level README
     * first.
     */
    static List<Manual> all(Path root) throws IOException {
        List<Manual> pages = new ArrayList<>();
        for (String file : files(root)) {
            Manual page = new Manual(file);
            page.read(Files.readAllLines(root.resolve(file)));
            if (!page.blocks.isEmpty()) {
                pages.add(page);
            }
        }
        return pages;
    }

    /** Returns the relative paths of all Markdown files under {@code root}, excluding build output. */
    static List<String> files(Path root) throws IOException {
        try (Stream<Path> all = Files.walk(root)) {
            return all.map(path -> root.relativize(path).toString())
                    .filter(name -> name.endsWith(".md") && !name.matches("(.*/)?(target|\\.git)/.*"))
                    .sorted(Comparator.<String, Boolean>comparing(name -> name.contains("/"))
                            .thenComparing(Comparator.naturalOrder()))
                    .toList();
        }
    }

    String file() {
        return file;
    }

    List<Block> blocks() {
        return blocks;
    }

    List<Sample> samples() {
        return samples;
    }

    private void read(List<String> lines) {
        for (int i = 0; i < lines.size(); i++) {
            if (lines.get(i).startsWith(FENCE)) {
                int end = end(lines, i);
                List<String> inside = List.copyOf(lines.subList(i + 1, end));
                switch (lines.get(i).substring(FENCE.length())) {
                    case "sh" -> blocks.add(new Block(file + ":" + (i + 2), inside, result(lines, end + 1)));
                    case "yaml" -> name(lines, i, end).ifPresent(name -> save(name, inside));
                    case "java" -> {
                        Matcher name = JAVA.matcher(String.join("\n", inside));
                        if (name.find()) {
                            save(name.group(1) + ".java", inside);
                        }
                    }
                    default -> {} // Other blocks are only meant to be read.
                }
                i = end;
            }
        }
    }

    private void save(String name, List<String> lines) {
        samples.add(new Sample(name, String.join("\n", lines) + "\n"));
    }

    private static int end(List<String> lines, int fence) {
        return fence + 1 + lines.subList(fence + 1, lines.size()).indexOf(FENCE);
    }

    private static List<String> result(List<String> lines, int from) {
        int prose = 0;
        for (int i = from; i < lines.size() && prose <= 1; i++) {
            String line = lines.get(i);
            if (line.equals(FENCE + "text")) {
                return List.copyOf(lines.subList(i + 1, end(lines, i)));
            }
            if (line.startsWith("#") || line.startsWith(FENCE)) {
                break;
            }
            prose += line.isBlank() ? 0 : 1;
        }
        return List.of();
    }

    /** Finds the file name of a YAML block in the preceding paragraph, or else in the text after the block. */
    private static Optional<String> name(List<String> lines, int fence, int end) {
        int last = fence - 1;
        while (last >= 0 && lines.get(last).isBlank()) {
            last--;
        }
        int first = last;
        while (first >= 0 && !lines.get(first).isBlank()) {
            first--;
        }
        return Stream.concat(lines.subList(first + 1, fence).stream(), lines.subList(end, lines.size()).stream())
                .map(YAML::matcher)
                .filter(Matcher::find)
                .map(found -> found.group(1))
                .findFirst();
    }
}
