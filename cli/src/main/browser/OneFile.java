import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import java.util.zip.GZIPOutputStream;

/**
 * Writes the page of {@code kvctl ui} with a simulated cluster behind it as one file. The build runs it from source, in the folder of
 * the module: {@code java OneFile.java CORE.js OUT.html}.
 */
final class OneFile {
    private static final Path PAGE = Path.of("src/main/resources/kvctl/cli/ui/web");
    private static final Path PICTURE = Path.of("../node/src/main/resources/kvctl/node/http/picture");
    private static final Path OWN = Path.of("src/main/browser");
    private static final Path LESSONS = Path.of("src/main/resources/kvctl/cli/ui/lesson/lessons.txt");
    private static final int MOST_BYTES = 600_000;

    private static final String HEAD = """
            <meta http-equiv="Content-Security-Policy" content="default-src 'none'; script-src 'unsafe-inline' data: blob:; \
            style-src 'unsafe-inline'; img-src data:">
            <style>%s</style>
            <script type="text/plain" id="core">%s</script>
            <script type="text/plain" id="lessons-text">%s</script>
            <script type="importmap">{"imports": {%s}}</script>
            <script type="module">import 'ui.js';</script>""";

    private OneFile() {}

    public static void main(String[] args) throws IOException {
        Map<String, Path> scripts = new TreeMap<>();
        for (Path folder : new Path[] {PICTURE, PAGE, OWN}) { // Those of the last folder take the place of others.
            try (Stream<Path> files = Files.list(folder)) {
                files.filter(file -> file.toString().endsWith(".js")).forEach(file -> scripts.put(file.getFileName().toString(), file));
            }
        }
        StringBuilder imports = new StringBuilder();
        for (Map.Entry<String, Path> script : scripts.entrySet()) {
            // A script that is data has no folder, so they know each other by their bare names.
            String text = Files.readString(script.getValue()).replace("'./", "'");
            imports.append(imports.isEmpty() ? "" : ",\n").append('"').append(script.getKey());
            imports.append("\": \"data:text/javascript;charset=utf-8;base64,").append(base64(text.getBytes(UTF_8))).append('"');
        }
        String head = HEAD.formatted(
                Files.readString(PICTURE.resolve("picture.css")),
                base64(packed(Files.readAllBytes(Path.of(args[0])))),
                Files.readString(LESSONS),
                imports);
        String[] around = Files.readString(PAGE.resolve("picture.html")).split("<link rel=\"stylesheet\".*\n<script.*");
        byte[] page = (around[0] + head + around[1].replace("id=\"state\">", "id=\"state\">Five nodes are starting …")).getBytes(UTF_8);
        if (page.length > MOST_BYTES) {
            throw new IOException("the page has " + page.length + " bytes, at most " + MOST_BYTES + " are allowed");
        }
        Files.write(Path.of(args[1]), page);
    }

    private static byte[] packed(byte[] bytes) throws IOException {
        ByteArrayOutputStream packed = new ByteArrayOutputStream();
        try (OutputStream out = new GZIPOutputStream(packed)) {
            out.write(bytes);
        }
        return packed.toByteArray();
    }

    private static String base64(byte[] bytes) {
        return Base64.getEncoder().encodeToString(bytes);
    }
}
