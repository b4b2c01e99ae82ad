package kvctl.cli.ui.web;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;
import kvctl.cli.core.monitor.LiveCluster;
import kvctl.cli.core.output.Json;
import kvctl.cli.core.shell.Runner;
import kvctl.cli.core.shell.Settings;
import kvctl.cli.core.shell.Target;
import kvctl.cli.ui.lesson.Lesson;
import kvctl.cli.ui.lesson.PageLessons;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.ProgramHostDir;
import kvctl.cluster.local.StoredTopology;
import kvctl.node.topology.TopologyException;
import kvctl.text.ExitCode;
import kvctl.text.UserException;

/**
 * The web UI of one cluster. Combines the cluster monitor, the lessons and up to two HTTP servers: one with full
 * control for the owner, on the loopback interface, and an optional read-only one for spectators, on an address that
 * the owner chooses.
 */
final class Page implements AutoCloseable {
    private final LiveCluster cluster;
    private final PageLessons lessons;

    /** Ends a running lesson when the JVM exits, so that Ctrl-C during a lesson also leaves the cluster healthy. */
    private final Thread atExit;

    private PageServer own;
    private PageServer guests;

    /**
     * Starts monitoring the cluster and serving the owner's web UI.
     *
     * @param settings the settings that select the cluster
     * @param commandPrefix the start of a command line that targets this cluster, such as {@code kvctl -c demo}
     * @param port the port to listen on, or 0 for any free port
     * @throws UserException if the port cannot be bound
     */
    Page(Runner commands, Settings settings, Map<String, String> env, String kvctl, int port) {
        cluster = new LiveCluster(() -> Target.find(env, settings));
        cluster.viewers().tell("prefix", new Json().text(kvctl).toString());
        PageShell shell = new PageShell(commands, settings, env);
        lessons = new PageLessons(
                ProgramHostDir.isIn(cluster.dir()) ? Lesson.ofPrograms() : Lesson.all(),
                shell::forLesson,
                cluster.viewers()::tell);
        MessageWindow messages = new MessageWindow(cluster::dir);
        atExit = new Thread(lessons::end, "kvctl-lesson-exit");
        Runtime.getRuntime().addShutdownHook(atExit);
        try {
            own = serve(
                    new InetSocketAddress("127.0.0.1", port),
                    Map.of("run", shell::run, "lesson", lessons::obey, "messages", messages::answer));
        } catch (IOException e) {
            close();
            String hint = "without --port, kvctl finds a free one";
            throw new UserException(
                    ExitCode.CONFIG, "Can't serve on port " + port + ": " + e.getMessage() + ".", hint, e);
        }
    }

    private PageServer serve(InetSocketAddress address, Map<String, UnaryOperator<String>> orders) throws IOException {
        return new PageServer(address, cluster.viewers(), orders, this::names);
    }

    private List<String> names() {
        ClusterDir dir = cluster.dir();
        try {
            return dir == null ? List.of() : StoredTopology.read(dir).service().names();
        } catch (TopologyException e) {
            return List.of(); // An invalid topology is reported when the nodes are started.
        }
    }

    PageServer own() {
        return own;
    }

    /**
     * Starts a read-only server for spectators on the given address, replacing any previous one.
     *
     * @return the URL for spectators
     */
    String share(InetSocketAddress address) {
        if (guests != null) {
            guests.close();
            guests = null;
        }
        try {
            guests = serve(address, Map.of());
            return guests.address();
        } catch (IOException e) {
            String where = address.getHostString() + (address.getPort() == 0 ? "" : ":" + address.getPort());
            throw new UserException(
                    ExitCode.CONFIG,
                    "Can't share the page at " + where + ": " + e.getMessage() + ".",
                    "name an address that this machine has in the room's network; hostname -I lists them",
                    e);
        }
    }

    @Override
    public void close() {
        lessons.end();
        Runtime.getRuntime().removeShutdownHook(atExit);
        if (own != null) {
            own.close();
        }
        if (guests != null) {
            guests.close();
        }
        cluster.close();
    }
}
