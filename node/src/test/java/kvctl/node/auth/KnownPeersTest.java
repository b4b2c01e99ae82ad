package kvctl.node.auth;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that {@link KnownPeers} recognizes wiped peers across restarts and tolerates a corrupt file. */
class KnownPeersTest {
    @TempDir
    Path directory;

    @Test
    void D11_onlyFirstIncarnationOfPeerIsAcceptedEvenAfterRestart() throws IOException {
        Path file = directory.resolve("peers");
        KnownPeers known = KnownPeers.read(file);
        assertThat(known.verifyOrRecordIncarnation(2, -5)).isTrue();
        assertThat(known.verifyOrRecordIncarnation(3, 7)).isTrue();
        assertThat(known.verifyOrRecordIncarnation(2, 6)).isFalse();
        KnownPeers restarted = KnownPeers.read(file);
        assertThat(restarted.verifyOrRecordIncarnation(2, -5)).isTrue();
        assertThat(restarted.verifyOrRecordIncarnation(2, 6)).isFalse();
        assertThat(restarted.verifyOrRecordIncarnation(3, 8)).isFalse();
    }

    @Test
    void D19_replacementIncarnationIsAcceptedAndReportedAsReadmitted() throws IOException {
        KnownPeers known = KnownPeers.read(directory.resolve("peers"));
        known.verifyOrRecordIncarnation(2, -5);
        known.updateMembership(Map.of(2, "n2"), Map.of(2, 6L), false, false);
        assertThat(known.verifyOrRecordIncarnation(2, 6)).isTrue();
        assertThat(known.wasReadmittedAfterDiskLoss(2, 6)).isTrue();
        assertThat(known.wasReadmittedAfterDiskLoss(2, -5)).isFalse();
        assertThat(known.wasReadmittedAfterDiskLoss(3, 6)).isFalse();
    }

    /**
     * A corrupt file must not cause a peer to be rejected, because a healthy node would then be locked out permanently.
     */
    @Test
    void D5_corruptFileNeverCausesKnownPeerToBeRejected() throws IOException {
        Path file = directory.resolve("peers");
        KnownPeers.read(file).verifyOrRecordIncarnation(2, -5_012);
        KnownPeers.read(file).verifyOrRecordIncarnation(3, 7_777);
        byte[] intact = Files.readAllBytes(file);
        for (int offset = 0; offset < intact.length; offset++) {
            for (int bit = 0; bit < 8; bit++) {
                byte[] flipped = intact.clone();
                flipped[offset] ^= (byte) (1 << bit);
                assertBothPeersAccepted(Files.write(file, flipped));
            }
            assertBothPeersAccepted(Files.write(file, Arrays.copyOf(intact, offset)));
        }
    }

    private static void assertBothPeersAccepted(Path file) throws IOException {
        String content = Files.readString(file, StandardCharsets.ISO_8859_1);
        KnownPeers known = KnownPeers.read(file);
        assertThat(known.verifyOrRecordIncarnation(2, -5_012)).as(content).isTrue();
        assertThat(known.verifyOrRecordIncarnation(3, 7_777)).as(content).isTrue();
    }

    @Test
    void readsLegacyLinesWithoutChecksum() throws IOException {
        Path file = Files.writeString(directory.resolve("peers"), "2 -5\n3 7\n");
        assertThat(KnownPeers.read(file).verifyOrRecordIncarnation(2, 5)).isFalse();
        assertThat(KnownPeers.read(file).verifyOrRecordIncarnation(3, 7)).isTrue();
    }

    @Test
    void onlyANodeWithoutStateAcceptsAWipedPeer() {
        KnownPeers known = new KnownPeers();
        assertThat(known.isKnownWithOtherIncarnation(2, 5)).isFalse();
        known.verifyOrRecordIncarnation(2, 5);
        known.updateMembership(Map.of(), Map.of(), false, true);

        assertThat(known.verifyOrRecordIncarnation(2, 6)).isTrue();
        assertThat(known.isKnownWithOtherIncarnation(2, 5)).isTrue();
        assertThat(known.isKnownWithOtherIncarnation(2, 6)).isFalse();
    }

    @Test
    void lowestLifetimeIdIsKeptUntilTheNodeStartsWithoutData() throws IOException {
        Path file = directory.resolve("peers");
        for (long reported : new long[] {8, 7, 0, 9}) {
            KnownPeers.read(file).adoptLifetimeId(reported);
        }
        KnownPeers known = KnownPeers.read(file);
        known.updateMembership(Map.of(), Map.of(), false, false);
        assertThat(known.lifetimeId()).isEqualTo(7);
        known.updateMembership(Map.of(), Map.of(), false, true);
        assertThat(known.lifetimeId()).isZero();
    }

    @Test
    void initialNodesDeriveTheSameNewLifetimeId() {
        KnownPeers first = new KnownPeers();
        KnownPeers second = new KnownPeers();
        first.adoptLifetimeId(7);
        first.createLifetimeId(1, 55);
        second.verifyOrRecordIncarnation(1, 55);
        second.createLifetimeId(2, 66);
        assertThat(first.lifetimeId()).isPositive().isEqualTo(second.lifetimeId());
    }

    @Test
    void D12_replacementIsAcceptedAlthoughTheFileCannotBeWritten() throws IOException {
        Path file = Files.createDirectory(directory.resolve("data")).resolve("peers");
        KnownPeers known = KnownPeers.read(file);
        known.verifyOrRecordIncarnation(2, -5);
        Files.delete(file);
        Files.delete(file.getParent());
        Files.createFile(file.getParent());

        known.updateMembership(Map.of(2, "n2"), Map.of(2, 6L), false, false);

        assertThat(known.verifyOrRecordIncarnation(2, 6)).isTrue();
        assertThat(known.verifyOrRecordIncarnation(2, -5)).isFalse();
    }
}
