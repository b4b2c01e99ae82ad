package kvctl.cli.verify.harness;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import kvctl.cluster.Cluster;
import kvctl.cluster.FaultSpec;

/** A handle to a set of injected faults that are healed together. */
public final class FaultHandle {
    private final TestContext lab;
    private final String text;
    private final List<String> away;
    private final List<String> between;
    private final Function<List<String>, List<FaultSpec>> faults;
    private final List<Cluster.ActiveFault> made = new ArrayList<>();
    private final long sinceNs;

    /**
     * Creates a handle without injecting its faults.
     *
     * @param affectedNodes the nodes whose restart requires the faults to be injected again
     * @param faultFactory creates the faults for those of the affected nodes that are running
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

    /** Returns the mutable list of this handle's faults that are currently active. */
    List<Cluster.ActiveFault> made() {
        return made;
    }

    List<String> between() {
        return between;
    }

    String text() {
        return text;
    }

    /** Returns the nodes that these faults cut off from the others. */
    List<String> away() {
        return away;
    }

    /** Returns the time at which the faults were requested, measured by {@link TestContext#nowNs}. */
    public long sinceNs() {
        return sinceNs;
    }

    public void heal() {
        lab.heal(this);
    }
}
