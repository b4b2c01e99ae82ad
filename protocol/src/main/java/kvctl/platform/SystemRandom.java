package kvctl.platform;

import java.io.DataInputStream;
import java.io.FileInputStream;
import java.io.IOException;
import java.security.SecureRandom;

/** Provides unpredictable seeds. It prefers {@code /dev/urandom}, because {@code SecureRandom} is slow to initialize. */
public final class SystemRandom {
    private SystemRandom() {}

    public static long nextLong() {
        if (OperatingSystem.IS_WINDOWS) {
            return new SecureRandom().nextLong(); // Any user could create C:\dev.
        }
        try (DataInputStream device = new DataInputStream(new FileInputStream("/dev/urandom"))) {
            return device.readLong();
        } catch (IOException noDevice) {
            return new SecureRandom().nextLong();
        }
    }
}
