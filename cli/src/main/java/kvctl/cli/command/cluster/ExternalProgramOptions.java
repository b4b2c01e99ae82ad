package kvctl.cli.command.cluster;

import java.nio.file.Path;
import kvctl.node.topology.Program;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options of {@code cluster up} that run a user's external program on each node instead of kvctl's own store. */
final class ExternalProgramOptions {
    @Option(
            names = "--program",
            paramLabel = "COMMAND",
            description = "Run your own program on each node; see --speaks. {name} in COMMAND is the node's name,"
                    + " {data} its data directory. The program runs with your privileges.")
    private @Nullable String command;

    @Option(
            names = "--speaks",
            paramLabel = "PROTOCOL",
            description =
                    "The protocol of the program: maelstrom (default), resp or http. With resp and http, {port} in "
                            + "COMMAND is where it must listen, and {peers} lists the addresses of the other nodes.")
    private @Nullable String protocolName;

    /**
     * Returns the user's external program that the options describe, or null if {@code --program} was not given.
     *
     * @param waitMs the startup timeout from {@code --wait}, or 0 if it was not given
     */
    @Nullable
    Program toProgram(long waitMs) {
        if (command != null && command.isBlank()) {
            throw UserException.usage("--program needs a command.", "kvctl cluster up --program ./my-raft");
        }
        if (command == null && protocolName != null) {
            throw UserException.usage(
                    "--speaks needs --program.",
                    "kvctl cluster up --program './my-store {port} {peers}' --speaks http");
        }
        int startMs = waitMs < 100 ? Program.START_MS : (int) Math.min(waitMs, Program.START_MAX_MS);
        String workingDir = Path.of("").toAbsolutePath().toString();
        Program program = command == null ? null : new Program(command, workingDir, parseProtocol(), startMs);
        String problem = program == null ? null : program.misfit("--speaks ");
        if (problem != null) {
            throw UserException.usage(problem, null);
        }
        return program;
    }

    private Program.Protocol parseProtocol() {
        try {
            return protocolName == null ? Program.Protocol.MAELSTROM : Program.Protocol.of(protocolName);
        } catch (IllegalArgumentException e) {
            throw new UserException(ExitCode.USAGE, "--speaks " + e.getMessage(), null, e);
        }
    }
}
