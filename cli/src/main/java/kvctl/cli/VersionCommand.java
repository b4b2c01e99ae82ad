package kvctl.cli;

import java.util.concurrent.Callable;
import kvctl.cli.core.output.JsonWriter;
import kvctl.cli.core.shell.Shell;
import kvctl.protocol.Build;
import picocli.CommandLine.Command;

/** The {@code version} command, which prints the kvctl version, the Java version and the commit of the build. */
@Command(
        name = "version",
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
        String commit = Build.CURRENT.commit();
        if (shell.settings().format().isJson()) {
            shell.console()
                    .println(new JsonWriter()
                            .beginContainer('{')
                            .fieldName("schema")
                            .stringValue("kvctl/version/1")
                            .fieldName("version")
                            .stringValue(Build.CURRENT.version())
                            .fieldName("java")
                            .stringValue(java)
                            .fieldName("commit")
                            .stringValue(commit.isEmpty() ? null : commit)
                            .endContainer('}')
                            .toString());
        } else {
            shell.console()
                    .println("kvctl " + Build.CURRENT.version() + " (Java " + java + ")"
                            + (commit.isEmpty() ? "" : ", commit " + commit));
        }
        return 0;
    }
}
