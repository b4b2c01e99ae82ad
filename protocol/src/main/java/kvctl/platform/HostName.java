package kvctl.platform;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.Objects;

/** Reads this machine's name without {@code InetAddress}, whose DNS lookup can take seconds. */
public final class HostName {
    private HostName() {}

    /** Returns the host name, or an empty string if it is unknown. */
    public static String read() {
        if (OperatingSystem.IS_WINDOWS) {
            return Objects.requireNonNullElse(System.getenv("COMPUTERNAME"), "");
        } else if (ProcFileSystem.IS_AVAILABLE) {
            return ProcFileSystem.read("sys/kernel/hostname").strip();
        }
        try (InputStream output = new ProcessBuilder("uname", "-n").start().getInputStream()) {
            return new String(output.readAllBytes(), StandardCharsets.UTF_8).strip();
        } catch (IOException e) {
            return "";
        }
    }
}
