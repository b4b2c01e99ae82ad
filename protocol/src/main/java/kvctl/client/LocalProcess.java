package kvctl.client;

import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import kvctl.platform.ProcFileSystem;

/** Identifies this process to an operator who looks for the holder of a lock. */
final class LocalProcess {
    static final String HOST_AND_PID = readHostName().replaceAll("[^\\w.-]", "_") + ":"
            + ProcessHandle.current().pid();

    private LocalProcess() {}

    /** Prefers Linux's file, because the JDK also resolves the name, which can be slow or fail. */
    private static String readHostName() {
        Path file = ProcFileSystem.resolve("sys/kernel/hostname");
        try {
            return Files.exists(file)
                    ? Files.readString(file).strip()
                    : InetAddress.getLocalHost().getHostName();
        } catch (IOException e) {
            return "unknown";
        }
    }
}
