package kvctl.client;

import kvctl.platform.HostName;

/** Identifies this process to an operator who looks for the holder of a lock. */
final class LocalProcess {
    static final String HOST_AND_PID = readHostName().replaceAll("[^\\w.-]", "_") + ":"
            + ProcessHandle.current().pid();

    private LocalProcess() {}

    private static String readHostName() {
        String name = HostName.read();
        return name.isEmpty() ? "unknown" : name;
    }
}
