package kvctl.cluster.local;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Properties;
import kvctl.platform.HostName;
import kvctl.platform.ProcFileSystem;

/**
 * Identifies the machine or container on which a cluster was launched. A component is empty if the operating system
 * does not provide it, or if an older release wrote the record.
 *
 * @param id the id of the installation, which survives renaming and rebooting, but which cloned machines share
 * @param bootId the id of the running kernel, which the containers of a machine share
 * @param pidNamespace the namespace in which the recorded pids are valid
 */
record Machine(String hostName, String id, String bootId, String pidNamespace) {
    static Machine current() {
        return new Machine(
                HostName.read(),
                readOrEmpty("/etc/machine-id"),
                ProcFileSystem.read("sys/kernel/random/boot_id").strip(),
                ProcFileSystem.readLink("self/ns/pid"));
    }

    /** Returns true if a pid that was recorded on this machine refers to the same process on {@code other}. */
    boolean sharesPidsWith(Machine other) {
        if (bootId.isEmpty()) {
            return hostName.isEmpty() || hostName.equals(other.hostName);
        }
        return bootId.equals(other.bootId) && (pidNamespace.isEmpty() || pidNamespace.equals(other.pidNamespace));
    }

    /** Returns true if both the host name and the id differ, which neither renaming nor rebooting explains. */
    boolean isDistinctFrom(Machine other) {
        return hasOtherNameThan(other) && !id.equals(other.id);
    }

    boolean hasOtherNameThan(Machine other) {
        return !hostName.isEmpty() && !hostName.equals(other.hostName);
    }

    void addTo(Properties properties) {
        properties.setProperty("host_name", hostName);
        properties.setProperty("machine_id", id);
        properties.setProperty("boot_id", bootId);
        properties.setProperty("pid_namespace", pidNamespace);
    }

    /**
     * Parses the properties of a launch file.
     *
     * @param process a process of the cluster, which supplies the boot id if an older release wrote the file
     */
    static Machine fromProperties(Properties properties, ProcessRef process) {
        return new Machine(
                properties.getProperty("host_name", ""),
                properties.getProperty("machine_id", ""),
                properties.getProperty("boot_id", process.born().split("/", -1)[0]),
                properties.getProperty("pid_namespace", ""));
    }

    private static String readOrEmpty(String file) {
        try (var reader = Files.newBufferedReader(Path.of(file))) {
            String line = reader.readLine();
            return line == null ? "" : line.strip();
        } catch (IOException e) {
            return "";
        }
    }
}
