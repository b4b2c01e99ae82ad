package kvctl.e2e.docs;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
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
final class MarkdownPage {
    private static final String FENCE = "```";
    private static final Pattern YAML_FILE_NAME = Pattern.compile("`([^`\\s/]+\\.yaml)`");
    private static final Pattern JAVA_CLASS_NAME = Pattern.compile("public class (\\w+)");

    private final String file;
    private final List<CommandBlock> blocks = new ArrayList<>();
    private final List<SampleFile> samples = new ArrayList<>();

    /**
     * A block of commands that are pasted together.
     *
     * @param location the file name and line number of the block
     * @param expectedOutput the output of the last command, or empty if the page does not show it
     */
    record CommandBlock(String location, List<String> lines, List<String> expectedOutput) {}

    /** A sample file that a documentation page tells the reader to save. */
    record SampleFile(String name, String text) {}

    private MarkdownPage(String file) {
        this.file = file;
    }

    /**
     * Parses all Markdown pages under {@code root} and returns those that contain commands, with the top-level README
     * first.
     */
    static List<MarkdownPage> loadAll(Path root) throws IOException {
        List<MarkdownPage> pages = new ArrayList<>();
        for (String file : listMarkdownFiles(root)) {
            MarkdownPage page = new MarkdownPage(file);
            page.parse(Files.readAllLines(root.resolve(file)));
            if (!page.blocks.isEmpty()) {
                pages.add(page);
            }
        }
        return pages;
    }

    /** Returns the relative paths of all Markdown files under {@code root}, excluding build output. */
    static List<String> listMarkdownFiles(Path root) {
        return listFilesOutsideBuildOutput(root.toFile())
                .map(file -> root.relativize(file.toPath()).toString())
                .filter(name -> name.endsWith(".md"))
                .sorted(Comparator.<String, Boolean>comparing(name -> name.contains("/"))
                        .thenComparing(Comparator.naturalOrder()))
                .toList();
    }

    /** Unlike {@code Files.walk}, this tolerates files that concurrent tests delete. */
    private static Stream<File> listFilesOutsideBuildOutput(File directory) {
        return Stream.ofNullable(directory.listFiles())
                .flatMap(Stream::of)
                .filter(child -> !child.getName().matches("target|\\.git"))
                .flatMap(child -> Files.isDirectory(child.toPath(), LinkOption.NOFOLLOW_LINKS)
                        ? listFilesOutsideBuildOutput(child)
                        : Stream.of(child));
    }

    String file() {
        return file;
    }

    List<CommandBlock> commandBlocks() {
        return blocks;
    }

    List<SampleFile> sampleFiles() {
        return samples;
    }

    private void parse(List<String> lines) {
        for (int i = 0; i < lines.size(); i++) {
            if (lines.get(i).startsWith(FENCE)) {
                int end = findClosingFence(lines, i);
                List<String> body = List.copyOf(lines.subList(i + 1, end));
                switch (lines.get(i).substring(FENCE.length())) {
                    case "sh" ->
                        blocks.add(new CommandBlock(file + ":" + (i + 2), body, findExpectedOutput(lines, end + 1)));
                    case "yaml" -> findYamlFileName(lines, i, end).ifPresent(name -> addSampleFile(name, body));
                    case "java" -> {
                        Matcher name = JAVA_CLASS_NAME.matcher(String.join("\n", body));
                        if (name.find()) {
                            addSampleFile(name.group(1) + ".java", body);
                        }
                    }
                    default -> {} // Code blocks in other languages are only meant to be read, not run or saved.
                }
                i = end;
            }
        }
    }

    private void addSampleFile(String name, List<String> lines) {
        samples.add(new SampleFile(name, String.join("\n", lines) + "\n"));
    }

    private static int findClosingFence(List<String> lines, int fence) {
        return fence + 1 + lines.subList(fence + 1, lines.size()).indexOf(FENCE);
    }

    private static List<String> findExpectedOutput(List<String> lines, int from) {
        int prose = 0;
        for (int i = from; i < lines.size() && prose <= 1; i++) {
            String line = lines.get(i);
            if (line.equals(FENCE + "text")) {
                return List.copyOf(lines.subList(i + 1, findClosingFence(lines, i)));
            }
            if (line.startsWith("#") || line.startsWith(FENCE)) {
                break;
            }
            prose += line.isBlank() ? 0 : 1;
        }
        return List.of();
    }

    /** Finds the file name of a YAML block in the preceding paragraph, or else in the text after the block. */
    private static Optional<String> findYamlFileName(List<String> lines, int fence, int end) {
        int last = fence - 1;
        while (last >= 0 && lines.get(last).isBlank()) {
            last--;
        }
        int first = last;
        while (first >= 0 && !lines.get(first).isBlank()) {
            first--;
        }
        return Stream.concat(lines.subList(first + 1, fence).stream(), lines.subList(end, lines.size()).stream())
                .map(YAML_FILE_NAME::matcher)
                .filter(Matcher::find)
                .map(match -> match.group(1))
                .findFirst();
    }
}
