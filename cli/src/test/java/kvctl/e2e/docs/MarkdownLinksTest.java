package kvctl.e2e.docs;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import kvctl.TestSources;
import org.junit.jupiter.api.Test;

/**
 * Checks that every relative link in the Markdown files points to an existing file, and to an existing heading if it
 * has an anchor, and that the methods that they refer to exist.
 */
final class MarkdownLinksTest {
    private static final Path ROOT = Path.of("..").toAbsolutePath().normalize();
    private static final Pattern LINK = Pattern.compile("]\\(([^)\\s]+)\\)");
    private static final Pattern CODE_BLOCK = Pattern.compile("(?ms)^```.*?^```$");
    private static final Pattern HEADING = Pattern.compile("(?m)^#+ +(.*)$");

    /** A reference to a member, as in {@code `Type.member`} or {@code `member` of [`Type`](link)}. */
    private static final List<Pattern> MEMBER_REFERENCES = List.of(
            Pattern.compile("`(?<type>[A-Z]\\w+)(?:\\.|#|::)(?!(?:java|class|zip)`)(?<member>[a-zA-Z]\\w*)[`(]"),
            Pattern.compile("`(?<member>[a-z]\\w*)(?:\\(\\))?`\\s+(?:of|in)\\s+\\[?`(?<type>[A-Z]\\w+)`"));

    private static final Pattern COMMENT = Pattern.compile("(?m)^\\s*(/\\*|\\*|//).*$");

    @Test
    void allReferencedMethodsExist() throws IOException {
        Map<String, List<Path>> sources = findSourcesByTypeName();
        List<String> broken = new ArrayList<>();
        int references = 0;
        for (String page : MarkdownPage.listMarkdownFiles(ROOT)) {
            String text = readWithoutCodeBlocks(ROOT.resolve(page));
            for (Pattern pattern : MEMBER_REFERENCES) {
                Matcher reference = pattern.matcher(text);
                while (reference.find()) {
                    List<Path> files = sources.get(reference.group("type"));
                    if (files != null) { // Other types belong to the JDK or to a library.
                        references++;
                        if (!isDeclaredInAny(files, reference.group("member"))) {
                            broken.add(page + " -> " + reference.group("type") + "." + reference.group("member"));
                        }
                    }
                }
            }
        }
        assertThat(broken).isEmpty();
        assertThat(references).isGreaterThan(50);
    }

    private static Map<String, List<Path>> findSourcesByTypeName() throws IOException {
        return TestSources.listAllSourceFiles().stream()
                .collect(Collectors.groupingBy(
                        file -> file.getFileName().toString().replace(".java", "")));
    }

    /**
     * Returns whether one of the files declares a method or a record component with the name. A nested type or a
     * constant, which begins with a capital letter, only has to occur.
     */
    private static boolean isDeclaredInAny(List<Path> files, String member) throws IOException {
        Pattern declaration = Pattern.compile(
                Character.isUpperCase(member.charAt(0))
                        ? "\\b" + member + "\\b"
                        : "(?<=[\\w\\]>] )(?<!return |-> )" + member + "[(,)]");
        for (Path file : files) {
            if (declaration
                    .matcher(COMMENT.matcher(Files.readString(file)).replaceAll(""))
                    .find()) {
                return true;
            }
        }
        return false;
    }

    @Test
    void allRelativeLinksResolve() throws IOException {
        List<String> broken = new ArrayList<>();
        int links = 0;
        for (String page : MarkdownPage.listMarkdownFiles(ROOT)) {
            Path file = ROOT.resolve(page);
            Matcher link = LINK.matcher(readWithoutCodeBlocks(file));
            while (link.find()) {
                String target = link.group(1);
                if (!target.matches("[a-z]+:.*")) {
                    links++;
                    if (!linkTargetExists(file, target)) {
                        broken.add(page + " -> " + target);
                    }
                }
            }
        }
        assertThat(broken).isEmpty();
        assertThat(links).isGreaterThan(50);
    }

    private static boolean linkTargetExists(Path page, String target) throws IOException {
        String[] parts = target.split("#", 2);
        Path file = parts[0].isEmpty() ? page : page.resolveSibling(parts[0]).normalize();
        return file.startsWith(ROOT)
                && Files.exists(file)
                && (parts.length == 1 || headingAnchors(file).contains(parts[1]));
    }

    /**
     * Returns the heading anchors of a file as GitHub generates them: the letters, digits and dashes of the heading,
     * with a numeric suffix for duplicates.
     */
    private static Set<String> headingAnchors(Path file) throws IOException {
        Set<String> anchors = new HashSet<>();
        Matcher heading = HEADING.matcher(readWithoutCodeBlocks(file));
        while (heading.find()) {
            String name = heading.group(1)
                    .toLowerCase(Locale.ROOT)
                    .replaceAll("[^\\p{L}\\p{N} _-]", "")
                    .replace(' ', '-');
            int suffix = 0;
            while (!anchors.add(suffix == 0 ? name : name + "-" + suffix)) {
                suffix++;
            }
        }
        return anchors;
    }

    private static String readWithoutCodeBlocks(Path file) throws IOException {
        return CODE_BLOCK.matcher(Files.readString(file)).replaceAll("");
    }
}
