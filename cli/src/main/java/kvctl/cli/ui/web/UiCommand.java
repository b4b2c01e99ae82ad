package kvctl.cli.ui.web;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.concurrent.Callable;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Format;
import kvctl.cli.core.output.Rows;
import kvctl.cli.core.shell.Runner;
import kvctl.cli.core.shell.Settings;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.shell.Target;
import kvctl.cli.core.syntax.Words;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * The {@code ui} command, which serves the web UI and prints its URL. In the REPL the server keeps running in the
 * background; otherwise the command blocks until it is interrupted.
 */
@Command(
        name = "ui",
        header = "Watch the cluster live in your browser, and break it by clicks.",
        description =
                "%nPrints an address: open it in a browser on this machine. Clicks on the page run commands with your rights, so "
                        + "keep the address secret. The page works until you press Ctrl-C or, at the prompt, until you leave it.",
        footer = {
            "  Print the address of the page:",
            "    kvctl ui",
            "  Use the same port each time:",
            "    kvctl ui --port 8080",
            "  Let a class watch on their own computers, if this one is 192.168.1.20 in the room:",
            "    kvctl ui --share 192.168.1.20",
            "  Reach your own page from another computer, if this one is called server:",
            "    ssh -L 8080:127.0.0.1:8080 server"
        })
public final class UiCommand implements Callable<Integer> {
    private static final int PORT_MOST = 65_535;
    private static final Pattern ADDRESS = Pattern.compile("(?:\\[([0-9a-fA-F:]+)]|([\\w.-]+))(?::(\\d{1,5}))?");

    private final Shell shell;
    private final Runner commands;
    private Page page;
    private String served;

    @Option(
            names = "--port",
            paramLabel = "PORT",
            defaultValue = "0",
            description = "Port of the page (default: any free one).")
    private int port;

    @Option(
            names = "--share",
            paramLabel = "HOST[:PORT]",
            description =
                    "Also serve a page that others can watch but not click, at this address of your machine. It shows "
                            + "no keys or values but those of lessons.")
    private String share;

    @Option(
            names = "--simulated",
            description = "Serve the page with five simulated nodes that run in the browser; it needs no cluster.")
    private boolean simulated;

    /**
     * Creates the {@code ui} command.
     *
     * @param commands runs the commands that are clicked or typed in the web UI
     */
    public UiCommand(Shell shell, Runner commands) {
        this.shell = shell;
        this.commands = commands;
    }

    @Override
    public Integer call() {
        if (port < 0 || port > PORT_MOST) {
            throw UserException.usage("--port must be 1 to 65535, not " + port + ".", null);
        }
        InetSocketAddress guests = share == null ? null : shared();
        if (simulated) {
            return simulate(guests);
        }
        shell.connection().map(); // Fails with a helpful error if the cluster is unreachable.
        Target target = shell.connection().target();
        if (page == null
                || port != 0 && port != page.own().port()
                || !target.name().equals(served)) {
            close();
            Settings settings = shell.settings().withCluster(target.name()).withFormat(Format.AUTO);
            String kvctl = shell.settings().cluster() == null ? "kvctl" : "kvctl -c " + Words.quoted(target.name());
            page = new Page(commands, settings, shell.console().env(), kvctl, port);
            served = target.name();
        }
        try {
            print(page.own().address(), guests == null ? null : page.share(guests));
            if (!shell.isRepl()) {
                if (shell.console().outIsTty()) {
                    shell.note("Open " + (guests == null ? "this" : "the first")
                            + " address in a browser. Ctrl-C ends the page.");
                }
                shell.pause(Long.MAX_VALUE);
            }
        } finally {
            if (!shell.isRepl()) {
                close();
            }
        }
        return 0;
    }

    /**
     * Serves the in-browser simulation until interrupted. Each browser simulates its own cluster, so spectators get the
     * same UI as the owner.
     */
    private int simulate(InetSocketAddress guests) {
        InetSocketAddress address = guests == null ? new InetSocketAddress("127.0.0.1", port) : guests;
        try (PageServer server = PageServer.simulated(address)) {
            print(server.address(), null);
            if (shell.console().outIsTty()) {
                shell.note("Open this address in a browser. Ctrl-C ends the server.");
            }
            shell.pause(Long.MAX_VALUE);
            return 0;
        } catch (IOException e) {
            throw new UserException(
                    ExitCode.CONFIG, "Can't serve at " + address + ": " + e.getMessage() + ".", null, e);
        }
    }

    private InetSocketAddress shared() {
        Matcher parts = ADDRESS.matcher(share);
        int wanted = !parts.matches() ? -1 : parts.group(3) == null ? 0 : Integer.parseInt(parts.group(3));
        InetSocketAddress address = wanted < 0 || wanted > PORT_MOST
                ? null
                : new InetSocketAddress(parts.group(1) == null ? parts.group(2) : parts.group(1), wanted);
        if (address == null || address.isUnresolved() || address.getAddress().isAnyLocalAddress()) {
            throw UserException.usage(
                    "--share needs the name or address by which others reach this machine, not '" + share + "'.",
                    "hostname -I lists its addresses");
        }
        return address;
    }

    /**
     * Prints the URLs of the web UI.
     *
     * @param spectatorUrl the read-only URL, or null if the UI is not shared
     */
    private void print(String address, String shared) {
        if (shell.settings().format() == Format.AUTO) {
            shell.console().line(address);
            if (shared != null) {
                shell.console()
                        .line(shared + (shell.console().outIsTty() ? "  (for others: they can only watch)" : ""));
            }
        } else if (shared == null) {
            try (Rows rows = shell.row("ui", Column.text("address"))) {
                rows.row(address);
            }
        } else {
            try (Rows rows = shell.row("ui", Column.text("address"), Column.text("shared"))) {
                rows.row(address, shared);
            }
        }
        shell.console().flush();
    }

    private void close() {
        if (page != null) {
            page.close();
            page = null;
        }
    }
}
