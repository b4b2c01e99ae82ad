package kvctl.protocol;

/**
 * Something that automatic placement is doing for a group, or is waiting to do. The texts are for people.
 *
 * @param activity continues "The group has been", as in {@code copying a replica to n4}
 * @param reason why the group waits, or an empty string
 * @param durationMs the time since the activity began, as far as the controller's current leader knows
 * @param isOverdue whether a replica should be moving, and is not
 */
public record PlacementTask(int groupId, String activity, String reason, long durationMs, boolean isOverdue) {}
