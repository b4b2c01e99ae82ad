package kvctl.protocol;

import java.util.List;

/** The nodes whose replicas vote in a group. While replicas move, the shard map already lists their targets instead. */
public record GroupVoters(int groupId, List<Integer> nodeIds) {}
