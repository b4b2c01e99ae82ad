package kvctl.cli.core.options;

import java.io.IOException;
import java.nio.file.Path;
import kvctl.cli.core.shell.Shell;
import kvctl.node.topology.NameConflicts;
import kvctl.node.topology.Topology;
import kvctl.node.topology.TopologyException;
import kvctl.node.topology.TopologyFile;
import kvctl.protocol.ShardMap;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;

/** Helpers for the commands that read a topology file. */
public final class TopologyFiles {
    private TopologyFiles() {}

    /** Reads the file that a command was given, or standard input for {@code -}. */
    public static TopologyFile read(Shell shell, Path file) {
        boolean isStdin = file.toString().equals("-");
        if (isStdin && shell.session().isStdinReservedForCommands()) {
            throw UserException.usage(
                    "Standard input is already used for the commands, so it can't supply a topology, too.",
                    "save the topology in a file, and give its name");
        }
        try {
            return isStdin ? TopologyFile.read(shell.console().in(), file) : TopologyFile.read(file);
        } catch (TopologyException e) {
            throw toConfigError(e);
        }
    }

    public static UserException toConfigError(TopologyException e) {
        return new UserException(ExitCode.CONFIG, e.getMessage(), null, e);
    }

    /**
     * Rejects a topology that would newly give a node and a group the same name.
     *
     * @param current the map of the cluster that the topology is applied to, or null for a new cluster
     */
    public static void requireDistinctNames(@Nullable ShardMap current, Topology desired) {
        String name = NameConflicts.findInTopology(current, desired);
        if (name != null) {
            throw new UserException(
                    ExitCode.CONFIG,
                    "'" + name + "' would be the name of both a node and a group.",
                    "give the new node or group another name in the topology file");
        }
    }

    /** Resolves the symbolic links in a directory setting, unless the setting is empty or the directory is missing. */
    public static String realPath(String directory) {
        try {
            return directory.isEmpty()
                    ? directory
                    : Path.of(directory).toRealPath().toString();
        } catch (IOException e) {
            return directory;
        }
    }
}
