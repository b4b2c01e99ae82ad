package kvctl.cli.command.data;

import java.util.concurrent.Callable;
import kvctl.cli.core.options.ReadOptions;
import kvctl.cli.core.shell.Shell;
import kvctl.ops.data.ScanPrinter;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Implements {@code kvctl scan}, which lists or counts the keys with a prefix, in key order. */
@Command(
        header = "Find keys and values by prefix or range, in key order.",
        description = "%nEach shard is read linearizably, unless --read relaxes that; different shards may be read at "
                + "different moments. On a terminal 100 keys are shown, unless --limit is given; piped, all of them.",
        footer = {
            "  List the keys and values that begin with user:",
            "    kvctl scan user:",
            "  Count them:",
            "    kvctl scan user: --count",
            "  Find the values that contain Ann:",
            "    kvctl scan user: | grep Ann",
            "  List 20 keys, starting at a given key:",
            "    kvctl scan log: --from log:2024 --limit 20 -o json",
            "  Read from the replicas on n3; the values may be old:",
            "    kvctl scan user: --read stale --from-node n3"
        })
public final class ScanCommand implements Callable<Integer> {
    private final Shell shell;

    @Parameters(
            arity = "0..1",
            paramLabel = "PREFIX",
            description = "List only keys that begin with this; all keys if omitted.")
    private String prefix = "";

    @Option(names = "--from", paramLabel = "KEY", description = "Start at this key.")
    private @Nullable String from;

    @Option(names = "--limit", paramLabel = "N", description = "List at most N keys.")
    private @Nullable Integer limit;

    @Option(names = "--shard", paramLabel = "N", description = "List only the keys of this shard.")
    private @Nullable Integer shard;

    @Option(names = "--keys-only", description = "Leave out the values.")
    private boolean keysOnly;

    @Option(names = "--count", description = "Print only the number of keys.")
    private boolean countOnly;

    @Option(names = "--read", paramLabel = "LEVEL", description = ReadOptions.LEVEL_DESCRIPTION)
    private String level;

    @Option(names = "--from-node", paramLabel = "NODE", description = ReadOptions.NODE_DESCRIPTION)
    private String node;

    public ScanCommand(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() {
        ScanPrinter.Request request = new ScanPrinter.Request(
                prefix, from, limit, shard, keysOnly, ReadOptions.resolveReadMode(shell, level, node));
        ScanPrinter printer = new ScanPrinter(shell, shell.output());
        if (countOnly) {
            printer.printCount(request);
        } else {
            printer.printRows(request);
        }
        return 0;
    }
}
