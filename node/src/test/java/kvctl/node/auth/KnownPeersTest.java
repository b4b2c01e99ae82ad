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
    void D11_theFirstIncarnationOfAPeerIsTheOnlyOneAlsoAfterARestart() throws IOException {
        Path file = directory.resolve("peers");
        KnownPeers known = KnownPeers.read(file);
        assertThat(known.accepts(2, -5)).isTrue();
        assertThat(known.accepts(3, 7)).isTrue();
        assertThat(known.accepts(2, 6)).isFalse();
        KnownPeers restarted = KnownPeers.read(file);
        assertThat(restarted.accepts(2, -5)).isTrue();
        assertThat(restarted.accepts(2, 6)).isFalse();
        assertThat(restarted.accepts(3, 8)).isFalse();
    }

    @Test
    void D19_aDiskThatTookTheOthersPlaceIsKnownAsThat() throws IOException {
        KnownPeers known = KnownPeers.read(directory.resolve("peers"));
        known.accepts(2, -5);
        known.know(Map.of(2, "n2"), Map.of(2, 6L), false, false);
        assertThat(known.accepts(2, 6)).isTrue();
        assertThat(known.hasReplaced(2, 6)).isTrue();
        assertThat(known.hasReplaced(2, -5)).isFalse();
        assertThat(known.hasReplaced(3, 6)).isFalse();
    }

    /**
     * A corrupt file must not cause a peer to be rejected, because a healthy node would then be locked out permanently.
     */
    @Test
    void D5_aDamagedFileMakesNobodyAStranger() throws IOException {
        Path file = directory.resolve("peers");
        KnownPeers.read(file).accepts(2, -5_012);
        KnownPeers.read(file).accepts(3, 7_777);
        byte[] sound = Files.readAllBytes(file);
        for (int at = 0; at < sound.length; at++) {
            for (int bit = 0; bit < 8; bit++) {
                byte[] flipped = sound.clone();
                flipped[at] ^= (byte) (1 << bit);
                assertSound(Files.write(file, flipped));
            }
            assertSound(Files.write(file, Arrays.copyOf(sound, at)));
        }
    }

    private static void assertSound(Path file) throws IOException {
        String what = Files.readString(file, StandardCharsets.ISO_8859_1);
        KnownPeers known = KnownPeers.read(file);
        assertThat(known.accepts(2, -5_012)).as(what).isTrue();
        assertThat(known.accepts(3, 7_777)).as(what).isTrue();
    }

    @Test
    void linesOfOlderVersionsAreTaken() throws IOException {
        Path file = Files.writeString(directory.resolve("peers"), "2 -5\n3 7\n");
        assertThat(KnownPeers.read(file).accepts(2, 5)).isFalse();
        assertThat(KnownPeers.read(file).accepts(3, 7)).isTrue();
    }
}
