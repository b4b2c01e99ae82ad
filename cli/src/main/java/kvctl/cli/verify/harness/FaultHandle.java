package kvctl.cli.verify.harness;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import kvctl.cluster.Cluster;
import kvctl.cluster.FaultSpec;

/** Faults in force that are healed together. */
public final class FaultHandle {
    private final TestContext lab;
    private final String text;
    private final List<String> away;
    private final List<String> between;
    private final Function<List<String>, List<FaultSpec>> faults;
    private final List<Cluster.ActiveFault> made = new ArrayList<>();
    private final long sinceNs;

    /**
     * @param between it has to be made again when one of these was started again
     * @param faults of those nodes that are there
     */
    FaultHandle(
            TestContext lab,
            String text,
            List<String> away,
            List<String> between,
            Function<List<String>, List<FaultSpec>> faults) {
        this.lab = lab;
        this.text = text;
        this.away = List.copyOf(away);
        this.between = List.copyOf(between);
        this.faults = faults;
        this.sinceNs = lab.nowNs();
    }

    List<FaultSpec> faults(List<String> here) {
        return faults.apply(here);
    }

    /** Those that are in force. */
    List<Cluster.ActiveFault> made() {
        return made;
    }

    List<String> between() {
        return between;
    }

    String text() {
        return text;
    }

    /** Nodes that are cut off. */
    List<String> away() {
        return away;
    }

    /** When it was asked for, by {@link TestContext#nowNs}. */
    public long sinceNs() {
        return sinceNs;
    }

    public void heal() {
        lab.heal(this);
    }
}
