package kvctl.cli.command.status;

import static kvctl.cli.command.status.Finding.Level.OK;
import static kvctl.cli.command.status.Finding.Level.PROBLEM;
import static kvctl.cli.command.status.Finding.Level.WARNING;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.stream.Collectors;
import kvctl.cli.core.syntax.Words;
import kvctl.cluster.view.ClusterView;
import kvctl.cluster.view.LostQuorums;
import kvctl.cluster.view.WipedNode;
import kvctl.protocol.FileFlaw;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.SizeText;
import kvctl.protocol.Tls;
import kvctl.protocol.Vitals;
import kvctl.text.Durations;

/**
 * The health checks of the {@code doctor} command. They evaluate information that has already been gathered and send no
 * requests themselves.
 */
final class DoctorChecks {
    private static final long DAY_MS = 86_400_000;
    private static final long CLOCK_MS = 2_000;

    /**
     * The lowest open file limit that causes no warning. A node serves up to 1024 native protocol clients and as many
     * HTTP or RESP clients, and also needs descriptors for its files.
     */
    private static final long FILES_LEAST = 4096;

    private static final long CERTIFICATE_URGENT_MS = 7 * DAY_MS;
    private static final long BACKUP_MS = 2 * DAY_MS;

    /**
     * A node's host health report, with the local times of the request and the response for estimating clock skew.
     *
     * @param sentMs when the request was sent, by this machine's clock
     * @param receivedMs when the response arrived, by this machine's clock
     */
    record Answer(Vitals vitals, long askedMs, long answeredMs) {
        /**
         * Returns the smallest clock skew consistent with this sample, which is positive if the node's clock is ahead.
         * The slower the response, the less skew can be proven.
         */
        long aheadMs() {
            long nodeMs = vitals.nowMs();
            return nodeMs > answeredMs ? nodeMs - answeredMs : Math.min(0, nodeMs - askedMs);
        }
    }

    /**
     * The information that is available on this machine without contacting a node.
     *
     * @param commandPrefix {@code kvctl} with the options needed to reach this cluster
     * @param isLocal whether kvctl started the nodes on this machine
     * @param dataDirProblems the permission problems of the data directories on this machine, by node name
     * @param wiped the nodes whose data directory is missing
     * @param exposedSecrets the token and key files that all users can read
     * @param certificateExpiry the expiry times of the client's certificate, or null if it has none
     */
    record Here(
            String cluster,
            String kvctl,
            String build,
            long nowMs,
            boolean isLocal,
            Map<String, List<FileFlaw>> data,
            List<String> wiped,
            List<FileFlaw> secrets,
            Tls.Ends ends) {}

    private final Here here;
    private final Map<String, Answer> answers;
    private final List<Finding> findings = new ArrayList<>();
    private String check;

    private DoctorChecks(Here here, Map<String, Answer> answers) {
        this.here = here;
        this.answers = answers;
    }

    /**
     * Runs all checks and returns their findings.
     *
     * @param builds the build that each node runs, by node id
     * @param samples the health reports by node name; nodes of older releases provide none
     */
    static List<Finding> of(Here here, ClusterView view, Map<Integer, String> builds, Map<String, Answer> answers) {
        DoctorChecks exam = new DoctorChecks(here, answers);
        exam.nodes(view);
        exam.groups(view);
        exam.links(view);
        exam.folders();
        exam.disks(view);
        exam.files();
        exam.clocks();
        exam.certificates();
        exam.versions(view, builds);
        exam.faults(view);
        exam.backup();
        return exam.findings;
    }

    /**
     * Reports that the cluster is unreachable and runs the checks that need no node, since they may reveal the cause.
     */
    static List<Finding> without(Here here, String why, String advice) {
        DoctorChecks exam = new DoctorChecks(here, Map.of());
        exam.check = "nodes";
        exam.add(PROBLEM, null, why, advice);
        exam.folders();
        exam.certificates();
        return exam.findings;
    }

    private void add(Finding.Level level, String node, String text, String advice) {
        findings.add(new Finding(level, check, node, text, advice));
    }

    /**
     * Completes the current check by adding an OK finding with the given text, unless the check already has a finding.
     */
    private void otherwise(String text) {
        if (findings.stream().noneMatch(finding -> finding.check().equals(check))) {
            add(OK, null, text, null);
        }
    }

    /**
     * Acts like {@link #passIfNoFindings}, but only if at least one node sent a health report, because the check had
     * nothing to examine otherwise.
     */
    private void otherwiseIfTold(String text) {
        if (!answers.isEmpty()) {
            otherwise(text);
        }
    }

    private void eachNode(BiConsumer<String, Vitals> look) {
        answers.forEach((node, answer) -> look.accept(node, answer.vitals()));
    }

    private String command(String words) {
        return "'" + here.kvctl() + " " + words + "'";
    }

    private void nodes(ClusterView view) {
        check = "nodes";
        for (ClusterView.Node node : view.nodes()) {
            String name = node.place().name();
            if (here.wiped().contains(name)) {
                add(PROBLEM, name, WipedNode.text(name), sentence(WipedNode.hint(name)));
            } else if (!node.isUp()) {
                String cure = switch (node.problem().code()) {
                    case UNREACHABLE -> command("start " + name) + " starts it.";
                    case FORBIDDEN ->
                        "If its certificate or its tokens were changed, " + command("restart " + name + " --at-once")
                                + " has it read them.";
                    default -> "If it is paused, " + command("resume " + name) + " ends that.";
                };
                String advice = here.isLocal()
                        ? cure + " " + command("cluster logs " + name) + " shows what happened."
                        : "Look at its process and its log on " + node.place().host() + ".";
                add(PROBLEM, name, node.problem().getMessage(), advice);
            } else if (WipedNode.is(node.status()) || WipedNode.isNew(node.status())) {
                add(
                        PROBLEM,
                        name,
                        name + " has an empty disk, and the others have not accepted it yet.",
                        view.lost().isNothing()
                                ? "They do that by themselves once enough of them run: start those that do not."
                                : null);
            } else if (!answers.containsKey(name)) {
                add(
                        WARNING,
                        name,
                        name + " tells nothing of its machine, so most checks leave it out.",
                        "Upgrade it if it runs an older release. Otherwise look at its disk and its name server.");
            }
        }
        otherwise(view.up() == 1 ? "The node responds." : "All " + view.up() + " nodes respond.");
    }

    private void groups(ClusterView view) {
        check = "groups";
        LostQuorums lost = view.lost();
        if (!lost.isNothing()) {
            add(PROBLEM, null, lost.text(), sentence(lost.wayOut(here.cluster())));
        }
        List<FaultTolerance> all = view.groups().stream()
                .filter(group -> !lost.groups().contains(group.name()))
                .map(group -> FaultTolerance.of(view, group))
                .toList();
        List<FaultTolerance> waiting =
                all.stream().filter(group -> !group.quorum().isServing()).toList();
        if (!waiting.isEmpty()) {
            add(
                    PROBLEM,
                    null,
                    String.join(" ", FaultTolerance.sentences(waiting, all.size())),
                    "Bring back the nodes that are missing or cut off. " + command("timeline")
                            + " shows the elections.");
        }
        // Groups of one or two nodes can never tolerate a failure, so they cause no warning.
        List<FaultTolerance> last = all.stream()
                .filter(group -> group.quorum().isServing()
                        && group.quorum().tolerableFailures() == 0
                        && group.quorum().memberCount() > 2)
                .toList();
        if (!last.isEmpty()) {
            add(
                    WARNING,
                    null,
                    String.join(
                            " ", FaultTolerance.sentences(last, view.groups().size())),
                    "Stop no other node until " + command("wait healthy") + " succeeds.");
        }
        if (lost.isNothing() && waiting.isEmpty() && view.up() == view.nodes().size() && !view.isHealthy()) {
            add(WARNING, null, view.unhealthy() + ".", "If that lasts, " + command("status") + " tells more.");
        }
        otherwise(String.join(" ", FaultTolerance.sentences(all)));
    }

    private void links(ClusterView view) {
        check = "links";
        List<String> up = view.nodes().stream()
                .filter(ClusterView.Node::isUp)
                .map(node -> node.place().name())
                .toList();
        List<String> wiped = view.nodes().stream()
                .filter(node -> node.isUp() && WipedNode.is(node.status()))
                .map(node -> node.place().name())
                .toList();
        eachNode((node, vitals) -> {
            List<String> apart = new ArrayList<>();
            for (Vitals.Link link : vitals.links()) {
                if (wiped.contains(node) || wiped.contains(link.peer())) {
                    continue; // The cause is the empty disk, which has already been reported.
                }
                if (!link.refusal().isEmpty()) {
                    add(
                            PROBLEM,
                            node,
                            node + " can't connect to " + link.peer() + ": "
                                    + sentenceEnd(link.refusal().replaceFirst("^refused: ", "")),
                            "Compare the certificates, tokens and topologies of both nodes.");
                } else if (!link.isUp() && up.contains(link.peer())) {
                    apart.add(link.peer());
                }
            }
            if (!apart.isEmpty()) {
                add(
                        WARNING,
                        node,
                        node + " has no connection to " + String.join(", ", apart) + ".",
                        view.faults().isEmpty()
                                ? "Check the network between them, and the addresses in the topology."
                                : "A fault may be the cause: " + command("faults") + " lists them.");
            }
        });
        if (wiped.isEmpty()) {
            otherwiseIfTold("The nodes that respond reach each other.");
        }
    }

    private void folders() {
        check = "folders";
        Map<String, List<FileFlaw>> data = new TreeMap<>(here.data());
        // Prefer the node's own report, because the node may run as a different user than this command.
        eachNode((node, vitals) -> data.put(node, vitals.flaws()));
        data.forEach((node, flaws) -> flaws.forEach(flaw -> flaw(node, flaw)));
        here.secrets().forEach(flaw -> flaw(null, flaw));
        if (!data.isEmpty()) {
            otherwise("The data directories have the right owner and rights.");
        }
    }

    private void flaw(String node, FileFlaw flaw) {
        String path = Words.quoted(flaw.path());
        String run = node == null || here.isLocal() ? "Run:\n" : "Run on the machine of " + node + ":\n";
        if (flaw.isOpen()) {
            add(WARNING, node, "Every user of the machine can read " + flaw.path() + ".", run + "chmod o-rwx " + path);
        } else if (flaw.owner().equals(flaw.user())) {
            add(
                    PROBLEM,
                    node,
                    flaw.path() + " can't be read and written by its owner, " + flaw.user() + ".",
                    "Check that its file system is not read-only. " + run + "chmod -R u+rwX " + path);
        } else {
            String owner = flaw.owner().isEmpty() ? "another user" : flaw.owner();
            add(
                    PROBLEM,
                    node,
                    flaw.path() + " belongs to " + owner + ", and " + flaw.user() + " can't read and write it.",
                    run + "sudo chown -R " + Words.quoted(flaw.user()) + " " + path);
        }
    }

    private void disks(ClusterView view) {
        check = "disk";
        long leastBytes = Long.MAX_VALUE;
        for (ClusterView.Node node :
                view.nodes().stream().filter(ClusterView.Node::isUp).toList()) {
            String name = node.place().name();
            NodeStatus.Store store = node.status().store();
            leastBytes = Math.min(leastBytes, store.freeBytes());
            String free = SizeText.format(store.freeBytes());
            String advice = (store.lasts() ? "Free or enlarge its disk" : "Give it more memory in the topology")
                    + ", or delete keys.";
            if (store.isFull()) {
                add(
                        PROBLEM,
                        name,
                        name + " is full: it has " + free + " free, and accepts no writes below "
                                + SizeText.format(store.littleBytes()) + ".",
                        node.status().faults().isEmpty()
                                ? advice
                                : advice + " A fault may be the cause: " + command("faults") + " lists them.");
            } else if (store.freeBytes() < Math.max(store.bytes() / 4, 2 * store.littleBytes())) {
                add(
                        WARNING,
                        name,
                        name + " has only " + free + " free, and holds " + SizeText.format(store.bytes()) + ".",
                        advice);
            }
        }
        if (view.up() > 0) {
            otherwise("Each node has at least " + SizeText.format(leastBytes) + " free.");
        }
    }

    private void files() {
        check = "files";
        String advice =
                "Raise the limit and restart the node: 'ulimit -n 65536' in its shell, or LimitNOFILE for systemd.";
        eachNode((node, vitals) -> {
            if (vitals.mostFiles() > 0 && vitals.openFiles() > vitals.mostFiles() * 0.8) {
                add(
                        PROBLEM,
                        node,
                        node + " has " + vitals.openFiles() + " files and sockets open, and may have "
                                + vitals.mostFiles() + ".",
                        advice);
            } else if (vitals.mostFiles() > 0 && vitals.mostFiles() < FILES_LEAST) {
                add(
                        WARNING,
                        node,
                        node + " may open only " + vitals.mostFiles()
                                + " files and sockets; with many clients it needs " + FILES_LEAST + ".",
                        advice);
            }
        });
        if (answers.values().stream().anyMatch(answer -> answer.vitals().mostFiles() > 0)) {
            otherwise("No node is near its limit of open files.");
        }
    }

    private void clocks() {
        check = "clocks";
        answers.forEach((node, answer) -> {
            long aheadMs = answer.aheadMs();
            if (Math.abs(aheadMs) > CLOCK_MS) {
                add(
                        WARNING,
                        node,
                        "The clock of " + node + " is " + Durations.format(Math.abs(aheadMs))
                                + (aheadMs > 0 ? " ahead of" : " behind") + " this machine's.",
                        "Run NTP on both. The data is safe, but times in logs mislead, and certificates may be refused.");
            }
        });
        otherwiseIfTold("No clock is more than " + CLOCK_MS / 1000 + " s away from this machine's.");
    }

    private void certificates() {
        check = "certificates";
        List<Tls.Ends> all = new ArrayList<>();
        eachNode((node, vitals) -> {
            if (vitals.ends() != null) {
                all.add(vitals.ends());
                certificate(node, vitals.ends());
            }
        });
        if (here.ends() != null) {
            all.add(here.ends());
            certificate(null, here.ends());
        }
        if (all.isEmpty()) {
            otherwiseIfTold("There are none: connections are not encrypted.");
        } else {
            long firstMs = all.stream().mapToLong(Tls.Ends::firstMs).min().orElseThrow();
            otherwise("The first one ends " + when(firstMs) + ".");
        }
    }

    /**
     * Adds a finding if the certificate or its certificate authority has expired or expires soon.
     *
     * @param node the node that uses the certificate, or null for the client
     */
    private void certificate(String node, Tls.Ends ends) {
        if (!ends.isSoon(here.nowMs())) {
            return;
        }
        long leftMs = ends.firstMs() - here.nowMs();
        String what = (ends.authorityMs() <= ends.certificateMs() ? "The authority of " : "The certificate of ")
                + (node == null ? "this client" : node);
        add(
                leftMs < CERTIFICATE_URGENT_MS ? PROBLEM : WARNING,
                node,
                what + (leftMs < 0 ? " ended " : " ends ") + when(ends.firstMs()) + ".",
                "Renew it: 'kvctl help cluster certs' tells how.");
    }

    private String when(long endMs) {
        long leftMs = endMs - here.nowMs();
        String left = leftMs < 2 * DAY_MS ? Durations.format(leftMs) : leftMs / DAY_MS + " days";
        return "on " + Tls.Ends.day(endMs) + (leftMs < 0 ? "" : ", in " + left);
    }

    private void versions(ClusterView view, Map<Integer, String> builds) {
        check = "versions";
        Map<String, String> nodes = view.nodes().stream()
                .filter(ClusterView.Node::isUp)
                .collect(Collectors.groupingBy(
                        node -> builds.getOrDefault(node.place().nodeId(), "an older release"),
                        TreeMap::new,
                        Collectors.mapping(node -> node.place().name(), Collectors.joining(", "))));
        String restart = here.isLocal()
                ? command("cluster restart") + " moves the nodes to this command's build."
                : "Install the same build everywhere, and restart one node at a time.";
        if (nodes.size() > 1) {
            String each = nodes.entrySet().stream()
                    .map(build -> build.getKey() + " on " + build.getValue())
                    .collect(Collectors.joining("; "));
            add(WARNING, null, "The nodes run different builds: " + each + ".", restart);
        } else if (nodes.containsKey(here.build())) {
            otherwise("The nodes and this command run " + here.build() + ".");
        } else {
            nodes.keySet()
                    .forEach(build -> add(
                            WARNING,
                            null,
                            "The nodes run " + build + ", and this command is " + here.build() + ".",
                            restart));
        }
    }

    private void faults(ClusterView view) {
        check = "faults";
        if (!view.faults().isEmpty()) {
            add(
                    WARNING,
                    null,
                    "Faults that were made on purpose are active: " + String.join(", ", view.faults()) + ".",
                    command("faults") + " lists them, and " + command("heal") + " ends them.");
        }
        otherwise("None is active.");
    }

    private void backup() {
        check = "backup";
        // Each age is computed from the node's own clock, which may differ from this machine's.
        long ageMs = answers.values().stream()
                .map(Answer::vitals)
                .filter(vitals -> vitals.backupMs() > 0)
                .mapToLong(vitals -> Math.max(0, vitals.nowMs() - vitals.backupMs()))
                .min()
                .orElse(-1);
        String text =
                ageMs < 0 ? "The nodes know of no backup." : "The last backup is " + Durations.format(ageMs) + " old.";
        if (!answers.isEmpty() && (ageMs < 0 || ageMs > BACKUP_MS)) {
            add(WARNING, null, text, "If the data matters, run " + command("backup FILE") + " every day.");
        }
        otherwiseIfTold(text);
    }

    /**
     * Converts a hint to a capitalized sentence. A hint that is a command is left unchanged so that it can be copied.
     */
    static String sentence(String hint) {
        if (hint.startsWith("kvctl ")) {
            return hint;
        }
        String capital = Character.toUpperCase(hint.charAt(0)) + hint.substring(1);
        return hint.contains("\n") ? capital : sentenceEnd(capital);
    }

    private static String sentenceEnd(String text) {
        return text.endsWith(".") ? text : text + ".";
    }
}
