package kvctl.protocol;

import java.util.List;
import org.jspecify.annotations.Nullable;

/** An earlier release of kvctl, which is identified by its commit, and the newest protocol version that it supports. */
public record Release(String commit, int protocolVersion) {
    /** All earlier releases, oldest first. */
    public static final List<Release> ALL = List.of(
            new Release("55b49f1", 1),
            new Release("28bc628d", 2),
            new Release("da4996ad", 5),
            new Release("34b1ab06", 7),
            new Release("6df877c9", 8),
            new Release("059082ca", 9),
            new Release("5ef4c032", 11),
            new Release("e324afd5", 12),
            new Release("dd0a4565", 13),
            new Release("a79a1d0e", 14),
            new Release("746c5c7b", 15));

    /** Returns the number by which the manual and the messages name this release. The oldest has 1. */
    public int number() {
        return ALL.indexOf(this) + 1;
    }

    /** Returns the release before this build. */
    public static Release previous() {
        return ALL.getLast();
    }

    /** Returns the oldest release that supports a protocol version, or null if no earlier release does. */
    public static @Nullable Release findOldestSupporting(int version) {
        return ALL.stream()
                .filter(release -> release.protocolVersion >= version)
                .findFirst()
                .orElse(null);
    }
}
