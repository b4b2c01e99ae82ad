package kvctl.cli.core.diagnosis;

import java.util.List;
import java.util.Locale;
import kvctl.node.health.GroupDiagnosis;
import kvctl.node.topology.FailureDomains;
import kvctl.node.topology.FailureDomains.Domain;
import kvctl.protocol.ShardMap;
import org.jspecify.annotations.Nullable;

/** Whether a cluster survives the loss of any one zone or host, in addition to the nodes that have failed already. */
public final class DomainDiagnosis {
    private final Diagnosis diagnosis;
    private final FailureDomains domains;

    DomainDiagnosis(Diagnosis diagnosis) {
        this.diagnosis = diagnosis;
        this.domains = FailureDomains.of(diagnosis.map().nodes());
    }

    /** Returns the zones and hosts that are failure domains. There are none on one host, or for external programs. */
    public List<Domain> zonesAndHosts() {
        return domains.domains().stream()
                .filter(domain -> domain.kind() != FailureDomains.Kind.NODE
                        && !diagnosis.map().isOfPrograms())
                .toList();
    }

    public List<Integer> nodeIdsIn(Domain domain) {
        return domains.nodeIdsIn(domain);
    }

    /** Returns the names of the groups that have a majority, and would lose it with a domain. */
    public List<String> groupsThatNeed(Domain domain) {
        return diagnosis.groups().stream()
                .filter(group -> !group.needsRepair()
                        && 2 * (group.working().size() - countIn(domain, group.working()))
                                <= group.members().size())
                .map(GroupDiagnosis::name)
                .toList();
    }

    private long countIn(Domain domain, List<Integer> nodeIds) {
        return nodeIds.stream()
                .filter(id -> domain.equals(domains.domainOf(id)))
                .count();
    }

    public boolean survivesAnyLoss() {
        return zonesAndHosts().stream()
                .allMatch(domain -> groupsThatNeed(domain).isEmpty());
    }

    /** Says which losses the cluster survives. Returns null if the availability of its groups says it all. */
    public @Nullable String describe() {
        if (zonesAndHosts().isEmpty()
                || diagnosis.groups().stream()
                        .anyMatch(group -> group.needsRepair() || group.certainty() != GroupDiagnosis.Certainty.FULL)) {
            return null;
        }
        boolean isDegraded = diagnosis.groups().stream()
                .anyMatch(group -> group.working().size() < group.members().size());
        String loss = isDegraded ? "the additional loss of " : "the loss of ";
        if (survivesAnyLoss()) {
            return "The cluster would survive " + loss + "any one " + commonKind() + ".";
        }
        if (isDegraded && !domains.isAnyShared() && commonKind().equals("host")) {
            return null; // With one node per host, the sentence on availability names the same nodes.
        }
        List<Domain> needed = zonesAndHosts().stream()
                .filter(domain -> !groupsThatNeed(domain).isEmpty())
                .toList();
        List<String> clauses = DiagnosisText.groupBy(needed, this::groupsThatNeed).entrySet().stream()
                .map(entry -> describeNeed(entry.getValue(), entry.getKey()))
                .toList();
        return "The cluster would not survive " + loss + DiagnosisText.list(clauses, "or") + ".";
    }

    private String describeNeed(List<Domain> needed, List<String> groupNames) {
        List<String> names = needed.stream()
                .map(domain -> kindOf(domain) + " " + domain.name())
                .toList();
        boolean isAll = groupNames.size() == diagnosis.groups().size();
        return DiagnosisText.list(names, "or") + " (needed by "
                + (isAll ? "every group" : DiagnosisText.list(groupNames, "and")) + ")";
    }

    /** Returns the remedy for groups that need a domain even if all nodes work, or null if there are none. */
    public @Nullable String remedy(DiagnosisText text) {
        List<ShardMap.Group> concentrated = diagnosis.map().groups().stream()
                .filter(group -> zonesAndHosts().stream()
                        .anyMatch(domain -> 2 * countIn(domain, group.nodeIds())
                                >= group.nodeIds().size()))
                .toList();
        if (concentrated.isEmpty()) {
            return null;
        }
        return concentrated.stream().anyMatch(this::canBeSpread)
                ? text.quoteCommand("rebalance") + " spreads the replicas."
                : "It needs more " + commonKind() + "s.";
    }

    /** Returns whether a group fits into the domains with a minority in each. A rebalance first grows a small group. */
    private boolean canBeSpread(ShardMap.Group group) {
        int size =
                Math.max(GroupDiagnosis.MIN_FAULT_TOLERANT_SIZE, group.nodeIds().size());
        int capacity = domains.domains().stream()
                .mapToInt(domain ->
                        Math.min((size - 1) / 2, domains.nodeIdsIn(domain).size()))
                .sum();
        return capacity >= size;
    }

    private String commonKind() {
        List<String> kinds =
                zonesAndHosts().stream().map(DomainDiagnosis::kindOf).distinct().toList();
        return kinds.size() == 1 ? kinds.get(0) : "failure domain";
    }

    public static String kindOf(Domain domain) {
        return domain.kind().name().toLowerCase(Locale.ROOT);
    }
}
