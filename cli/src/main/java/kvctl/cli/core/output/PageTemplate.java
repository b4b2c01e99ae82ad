package kvctl.cli.core.output;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * An HTML page with places to fill in: <code>{{title}}</code>. All pages have the same look and the same words for
 * times, and need no network and no other file.
 *
 * @param text with <code>{{style}}</code> and <code>{{script}}</code> filled in
 */
public record PageTemplate(String text) {
    private static final Pattern PLACE = Pattern.compile("\\{\\{(\\w+)}}");

    /** The template that lies beside a class. */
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

    /** The page, with a part for each place. Nothing that is filled in is taken for a place. */
    public String filled(Map<String, String> parts) {
        return PLACE.matcher(text).replaceAll(place -> Matcher.quoteReplacement(parts.get(place.group(1))));
    }
}
