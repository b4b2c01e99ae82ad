package kvctl.e2e;

import java.util.List;
import java.util.stream.Stream;

/** An earlier release of kvctl, which is identified by its commit. */
public record Release(String commit) {
    /** All earlier releases, oldest first. */
    public static final List<Release> ALL = Stream.of(
                    "55b49f1",
                    "28bc628d",
                    "da4996ad",
                    "34b1ab06",
                    "6df877c9",
                    "059082ca",
                    "5ef4c032",
                    "e324afd5",
                    "dd0a4565",
                    "a79a1d0e",
                    "746c5c7b",
                    "756e77117")
            .map(Release::new)
            .toList();

    /** Returns the number by which the changelog names this release. The oldest has 1. */
    public int number() {
        return ALL.indexOf(this) + 1;
    }

    /** Returns the release before this build. */
    public static Release previous() {
        return ALL.getLast();
    }
}
