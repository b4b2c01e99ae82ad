package kvctl.cli.command.status;

import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import kvctl.cli.core.diagnosis.DiagnosisText;
import kvctl.protocol.Release;

/** The check of {@code doctor} that names the oldest release that can read the data of all nodes. */
final class RollbackCheck {
    private RollbackCheck() {}

    /**
     * Returns the finding, or nothing if no node has reported a version.
     *
     * @param versions the protocol version that each node's data needs by node name, or 0 if it is unknown
     */
    static Optional<DoctorFinding> run(Map<String, Integer> versions) {
        List<String> unchecked = findNodes(versions, 0);
        if (unchecked.size() == versions.size()) {
            return Optional.empty();
        }
        int needed = Collections.max(versions.values());
        List<String> limiting = findNodes(versions, needed);
        Release oldest = Release.findOldestSupporting(needed);
        String text =
                "The data" + (limiting.size() == versions.size() ? "" : " of " + DiagnosisText.list(limiting, "and"))
                        + (oldest == null
                                ? " needs a later release than " + name(Release.previous()) + ", with protocol version "
                                        + needed + "."
                                : " needs release " + name(oldest) + " or later.")
                        + (unchecked.isEmpty() ? "" : " Not checked: " + DiagnosisText.list(unchecked, "and") + ".");
        return Optional.of(new DoctorFinding(DoctorFinding.Level.OK, "rollback", null, text, null));
    }

    private static String name(Release release) {
        return release.number() + " (" + release.commit() + ")";
    }

    private static List<String> findNodes(Map<String, Integer> versions, int version) {
        return versions.keySet().stream()
                .filter(name -> versions.get(name) == version)
                .toList();
    }
}
