package kvctl.cli;

import java.util.concurrent.Callable;
import kvctl.cli.core.shell.Shell;
import kvctl.ops.output.JsonWriter;
import kvctl.protocol.BuildInfo;
import picocli.CommandLine.Command;

/** The {@code version} command, which prints the kvctl version and release, the Java version and the commit of the build. */
@Command(
        header = "Show the version; the same as --version.",
        footer = {"  Print the version as text or as JSON:", "    kvctl version", "    kvctl version -o json"})
final class VersionCommand implements Callable<Integer> {
    private final Shell shell;

    VersionCommand(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() {
        return printVersion(shell);
    }

    static int printVersion(Shell shell) {
        String java = System.getProperty("java.version");
        String commit = BuildInfo.CURRENT.commit();
        if (shell.settings().outputFormat().isJson()) {
            shell.console()
                    .println(new JsonWriter()
                            .beginContainer('{')
                            .writeField("schema", "kvctl/version/1")
                            .writeField("version", BuildInfo.CURRENT.version())
                            .writeField("release", BuildInfo.RELEASE)
                            .writeField("java", java)
                            .writeField("commit", commit.isEmpty() ? null : commit)
                            .endContainer('}')
                            .toString());
        } else {
            shell.console()
                    .println("kvctl " + BuildInfo.CURRENT.version() + " (release " + BuildInfo.RELEASE + ", Java "
                            + java + ")" + (commit.isEmpty() ? "" : ", commit " + commit));
        }
        return 0;
    }
}
