package kvctl.cli.core.monitor;

import java.util.List;
import java.util.Map;

/**
 * What the page shows of a cluster of programs beside what its nodes say. Plain values, since the simulated page is compiled from
 * {@link ClusterSnapshot}.
 *
 * @param sent since the moment before; those that are alike once
 * @param perSecond messages of the last second, by type
 * @param wrongs what the programs have done wrong, the oldest first
 */
public record Traffic(List<Sent> sent, Map<String, Integer> perSecond, List<Wrong> wrongs) {
    /** @param from a {@linkplain MessageFilter#lane lane}, as {@code to} is */
    public record Sent(String from, String to, String type, boolean isLost) {}

    /** @param kind of the remark, in lower case */
    public record Wrong(long atMs, String time, String kind, String text) {}
}
