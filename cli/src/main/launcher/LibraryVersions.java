import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.zip.ZipFile;

/**
 * Writes a {@code pom.properties} file for each library that has none, such as those that Gradle has built. Scanners
 * identify the libraries in a shaded jar by these files. The build runs this class from source:
 * {@code java LibraryVersions.java MAVEN_REPOSITORY CLASS_PATH OUTPUT_DIRECTORY}.
 */
final class LibraryVersions {
    private LibraryVersions() {}

    public static void main(String[] args) throws IOException {
        Path repository = Path.of(args[0]);
        for (String element : args[1].split(File.pathSeparator)) {
            Path jar = Path.of(element);
            if (jar.startsWith(repository)) {
                writeIfMissing(jar, repository.relativize(jar.getParent()), Path.of(args[2]));
            }
        }
    }

    private static void writeIfMissing(Path jar, Path coordinates, Path outputDirectory) throws IOException {
        Path artifact = coordinates.getParent().getFileName();
        String group = coordinates.getParent().getParent().toString().replace(File.separatorChar, '.');
        String name = "META-INF/maven/%s/%s/pom.properties".formatted(group, artifact);
        try (ZipFile zip = new ZipFile(jar.toFile())) {
            if (zip.getEntry(name) == null) {
                Path file = outputDirectory.resolve(name);
                Files.createDirectories(file.getParent());
                Files.writeString(
                        file,
                        "artifactId=%s\ngroupId=%s\nversion=%s\n".formatted(artifact, group, coordinates.getFileName()));
            }
        }
    }
}
