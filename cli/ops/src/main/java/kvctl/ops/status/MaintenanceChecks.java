package kvctl.ops.status;

import static kvctl.ops.status.DoctorFinding.Level.PROBLEM;
import static kvctl.ops.status.DoctorFinding.Level.WARNING;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import kvctl.cluster.view.ClusterState;
import kvctl.ops.diagnosis.Diagnosis;
import kvctl.ops.status.DoctorChecks.HealthSample;
import kvctl.ops.status.DoctorChecks.LocalDiagnostics;
import kvctl.protocol.Hello;
import kvctl.protocol.Tls;
import kvctl.text.Durations;
import kvctl.text.Suggestion;
import kvctl.text.Text;
import org.jspecify.annotations.Nullable;

/** Checks what an operator must keep current: clocks, certificates, builds and backups. */
record MaintenanceChecks(DoctorReport report, LocalDiagnostics local, Map<String, HealthSample> samples) {
    private static final long DAY_MS = 86_400_000;
    private static final long MAX_CLOCK_SKEW_MS = 2_000;
    private static final long URGENT_EXPIRY_THRESHOLD_MS = 7 * DAY_MS;
    private static final long MAX_BACKUP_AGE_MS = 2 * DAY_MS;

    void checkClockSkew(Diagnosis diagnosis) {
        report.beginCheck("clocks");
        boolean hasClockFault = diagnosis.nodes().stream()
                .anyMatch(node -> diagnosis.otherFaultKinds(node.nodeId()).contains("clock"));
        samples.forEach((node, sample) -> {
            long clockSkewMs = sample.clockSkewMs();
            if (Math.abs(clockSkewMs) > MAX_CLOCK_SKEW_MS) {
                report.addFinding(
                        WARNING,
                        node,
                        "The clock of " + node + " is " + Durations.format(Math.abs(clockSkewMs))
                                + (clockSkewMs > 0 ? " ahead of" : " behind") + " this machine's.",
                        "Run NTP on both. The data is safe, but log timestamps are misleading and"
                                + " certificates may be rejected.");
            }
        });
        report.addOkResultIfHealthReportsPass(
                "No system clock is more than " + MAX_CLOCK_SKEW_MS / 1000 + " s away from this machine's."
                        + (hasClockFault ? " A clock fault changes only a node's timers." : ""));
    }

    void checkCertificates() {
        report.beginCheck("certificates");
        List<Tls.Expiry> all = new ArrayList<>();
        report.forEachHealthReport((node, hostHealth) -> {
            if (hostHealth.expiry() != null) {
                all.add(hostHealth.expiry());
                checkCertificateExpiry(node, hostHealth.expiry());
            }
        });
        if (local.certificateExpiry() != null) {
            all.add(local.certificateExpiry());
            checkCertificateExpiry(null, local.certificateExpiry());
        }
        if (all.isEmpty()) {
            report.addOkResultIfHealthReportsPass("There are none: connections are not encrypted.");
        } else {
            long earliestMs = all.stream().mapToLong(Tls.Expiry::firstMs).min().orElseThrow();
            report.addOkResultIfNoFindings("The first one expires " + formatExpiry(earliestMs) + ".");
        }
    }

    /**
     * Adds a finding if the certificate or its certificate authority has expired or expires soon.
     *
     * @param node the node that uses the certificate, or null for the client
     */
    private void checkCertificateExpiry(@Nullable String node, Tls.Expiry certificateExpiry) {
        if (!certificateExpiry.isSoon(local.nowMs())) {
            return;
        }
        long remainingMs = certificateExpiry.firstMs() - local.nowMs();
        String subject = (certificateExpiry.authorityMs() <= certificateExpiry.certificateMs()
                        ? "The certificate authority of "
                        : "The certificate of ")
                + (node == null ? "this client" : node);
        report.addFinding(
                remainingMs < URGENT_EXPIRY_THRESHOLD_MS ? PROBLEM : WARNING,
                node,
                subject + (remainingMs < 0 ? " expired " : " expires ") + formatExpiry(certificateExpiry.firstMs())
                        + ".",
                Text.of("Renew it: ", Suggestion.of("help cluster certs").quoted(), " explains how."));
    }

    private String formatExpiry(long expiryMs) {
        long remainingMs = expiryMs - local.nowMs();
        String remaining = remainingMs < 2 * DAY_MS ? Durations.format(remainingMs) : remainingMs / DAY_MS + " days";
        return "on " + Tls.Expiry.day(expiryMs) + (remainingMs < 0 ? "" : ", in " + remaining);
    }

    void checkVersions(ClusterState view, Map<Integer, String> builds) {
        report.beginCheck("versions");
        view.nodes().stream()
                .filter(node -> node.isUp() && !builds.containsKey(node.info().nodeId()))
                .map(node -> node.info().name())
                .forEach(name -> report.addFinding(
                        WARNING, name, name + " did not report its build.", "It may be stalled. Check its log."));
        Map<String, String> nodes = view.nodes().stream()
                .filter(node -> builds.containsKey(node.info().nodeId()))
                .collect(Collectors.groupingBy(
                        node -> builds.get(node.info().nodeId()),
                        TreeMap::new,
                        Collectors.mapping(node -> node.info().name(), Collectors.joining(", "))));
        CharSequence restart = local.isLocal()
                ? Suggestion.of("cluster restart").quoted().append(" moves the nodes to this command's build.")
                : "Install the same build everywhere, and restart one node at a time.";
        if (nodes.size() > 1) {
            String buildList = nodes.entrySet().stream()
                    .map(build -> build.getKey() + " on " + build.getValue())
                    .collect(Collectors.joining("; "));
            report.addFinding(WARNING, null, "The nodes run different builds: " + buildList + ".", restart);
        } else if (nodes.containsKey(local.build())) {
            report.addOkResultIfNoFindings("The nodes and this command run " + local.build() + ".");
        } else {
            nodes.keySet()
                    .forEach(build -> report.addFinding(
                            WARNING,
                            null,
                            "The nodes run " + build + ", and this command is " + local.build() + ".",
                            restart));
        }
    }

    /** Reports whether the oldest supported release can still read the data of the nodes that have responded. */
    void checkRollback() {
        report.beginCheck("rollback");
        boolean isTooNew =
                samples.values().stream().anyMatch(sample -> sample.hostHealth().dataVersion() > Hello.OLDEST_VERSION);
        report.addOkResultIfHealthReportsPass(
                isTooNew ? "The data needs a later release than 12." : "Release 12 can read the data.");
    }

    void checkBackupAge() {
        report.beginCheck("backup");
        // Each backup's age is computed from the node's own clock, which may differ from this machine's.
        long ageMs = samples.values().stream()
                .map(HealthSample::hostHealth)
                .filter(hostHealth -> hostHealth.backupMs() > 0)
                .mapToLong(hostHealth -> Math.max(0, hostHealth.nowMs() - hostHealth.backupMs()))
                .min()
                .orElse(-1);
        String text = ageMs < 0
                ? "The nodes have no record of a backup."
                : "The last backup is " + Durations.format(ageMs) + " old.";
        if (!samples.isEmpty() && (ageMs < 0 || ageMs > MAX_BACKUP_AGE_MS)) {
            report.addFinding(
                    WARNING,
                    null,
                    text,
                    Text.of(
                            "If the data matters, run ",
                            Suggestion.of("backup FILE").quoted(),
                            " every day."));
        }
        report.addOkResultIfHealthReportsPass(text);
    }
}
