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

/** The page of one cluster with all that is behind it: for its owner on loopback, and for guests wherever the owner says. */
final class Page implements AutoCloseable {
    private final LiveCluster cluster;
    private final PageLessons lessons;

    /** Ctrl-C in the middle of a lesson leaves a sound cluster, too. */
    private final Thread atExit;

    private PageServer own;
    private PageServer guests;

    /**
     * @param settings name the cluster
     * @param kvctl how a command begins that is to go to this cluster
     * @param port 0: any that is free
     * @throws UserException if the port can't be had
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
            return List.of(); // Whoever starts the nodes is told what is wrong with it.
        }
    }

    PageServer own() {
        return own;
    }

    /** Serves guests there, and no longer where it did before. @return their address */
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
