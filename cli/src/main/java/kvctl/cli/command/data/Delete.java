package kvctl.cli.command.data;

import java.util.List;
import java.util.concurrent.Callable;
import kvctl.cli.core.options.AckOption;
import kvctl.cli.core.output.Keys;
import kvctl.cli.core.shell.Connection;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.shell.Write;
import kvctl.client.RequestId;
import kvctl.client.Result;
import kvctl.protocol.Ack;
import kvctl.protocol.Op;
import kvctl.text.UserException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * Implements {@code kvctl delete}. It deletes a single key itself, and passes several keys or a prefix to
 * {@link MultiKeyDelete}.
 */
@Command(
        name = "delete",
        header = "Delete one key, several keys, or all keys with a prefix.",
        description =
                "%nA key that does not exist is no error, unless --must-exist is given. Patterns such as * are not "
                        + "supported; use --prefix. On a terminal, --prefix shows how many keys it would delete and "
                        + "asks first; in a script or pipe it deletes at once.",
        footer = {
            "  Delete a key:",
            "    kvctl delete city",
            "  Delete two keys:",
            "    kvctl delete city color",
            "  Delete all keys that begin with user:",
            "    kvctl delete --prefix user:",
            "  Fail if the key does not exist:",
            "    kvctl delete city --must-exist || echo 'there was no such key'"
        })
public final class Delete implements Callable<Integer> {
    private final Shell shell;

    @Parameters(arity = "1..*", paramLabel = "KEY", description = "The keys to delete, or with --prefix the prefix.")
    private List<String> keys;

    @Option(names = "--prefix", description = "Delete all keys that begin with KEY.")
    private boolean isPrefix;

    @Option(
            names = {"-y", "--yes"},
            description = "Don't ask before deleting.")
    private boolean yes;

    @Option(names = "--must-exist", description = "Fail with exit code 3 if the key does not exist.")
    private boolean mustExist;

    @Mixin
    private final RequestOption request = new RequestOption();

    @Mixin
    private final AckOption ack = new AckOption();

    public Delete(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() {
        Ack by = mustExist ? ack.quorum("A delete with --must-exist") : ack.of(shell);
        RequestId id = request.id();
        if (isPrefix || keys.size() > 1) {
            if (id != null) {
                throw UserException.usage("--request-id works with a single key only.", null);
            }
            return DeleteSeveral.run(
                    shell, by, mustExist, several -> isPrefix ? several.prefix(keys, yes) : several.keys(keys));
        }
        byte[] k = Keys.of(keys.get(0));
        Write write = new Write(Op.DELETE, k, 0, null, id, by);
        Connection connection = shell.client();
        Result result = connection.write(write);
        if (!result.done() && mustExist) {
            throw connection.notFound(k, result);
        }
        String oddity = result.done() || result.mayBeLost() ? null : Keys.oddity(k);
        if (oddity != null) {
            shell.note("Nothing was deleted, there is no key " + Keys.name(k) + ": " + oddity + ".");
        }
        return write.report(shell, "delete", result);
    }
}
