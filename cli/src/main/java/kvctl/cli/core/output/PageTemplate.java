package kvctl.cli.core.output;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A template for an HTML report, with placeholders such as <code>{{title}}</code>. All reports share one style sheet
 * and one script for formatting times. They are self-contained and need neither the network nor other files.
 *
 * @param text the template, with <code>{{style}}</code> and <code>{{script}}</code> already substituted
 */
public record PageTemplate(String text) {
    private static final Pattern PLACE = Pattern.compile("\\{\\{(\\w+)}}");

    /** Loads a template from a resource in the package of the given class. */
    public static PageTemplate of(Class<?> neighbour, String name) throws IOException {
        Map<String, String> shared =
                Map.of("style", read(PageTemplate.class, "page.css"), "script", read(PageTemplate.class, "page.js"));
        return new PageTemplate(PLACE.matcher(read(neighbour, name))
                .replaceAll(place -> Matcher.quoteReplacement(shared.getOrDefault(place.group(1), place.group()))));
    }

    private static String read(Class<?> neighbour, String name) throws IOException {
        try (InputStream in = neighbour.getResourceAsStream(name)) {
            return new String(in.readAllBytes(), StandardCharsets.UTF_8).stripTrailing();
        }
    }

    /**
     * Renders the page by substituting a value for each placeholder. The substituted values are not scanned for further
     * placeholders.
     */
    public String filled(Map<String, String> parts) {
        return PLACE.matcher(text).replaceAll(place -> Matcher.quoteReplacement(parts.get(place.group(1))));
    }
}
