package kvctl.cli.core.options;

import java.io.IOException;
import java.nio.file.Path;
import kvctl.node.topology.TopologyException;
import kvctl.text.ExitCode;
import kvctl.text.UserException;

/** Helpers for the commands that read a topology file. */
public final class TopologyFiles {
    private TopologyFiles() {}

    public static UserException toConfigError(TopologyException e) {
        return new UserException(ExitCode.CONFIG, e.getMessage(), null, e);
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
