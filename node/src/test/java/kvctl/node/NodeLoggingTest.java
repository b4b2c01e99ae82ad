package kvctl.node;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.util.ContextInitializer;
import ch.qos.logback.core.joran.spi.JoranException;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Tests that logging does not block the calling thread when the log file cannot be written. */
class NodeLoggingTest {
    private static final int LINE_COUNT = 10_000;

    /** Marks the end of the output. This character does not occur in any log line. */
    private static final char END_MARKER = 4;

    @TempDir
    Path directory;

    @AfterEach
    void restoreLogging() throws JoranException {
        resetLoggingConfiguration();
    }

    static void resetLoggingConfiguration() throws JoranException {
        LoggerContext context = (LoggerContext) LoggerFactory.getILoggerFactory();
        context.reset();
        new ContextInitializer(context).autoConfig();
    }

    private static Thread startDaemonThread(Runnable body) {
        Thread thread = new Thread(body);
        thread.setDaemon(true);
        thread.start();
        return thread;
    }

    /**
     * The log file is a pipe with no reader, which simulates a hung disk. The logger must drop the 10,000 lines rather
     * than block.
     */
    @Test
    void C12_loggingNeverBlocksOnLogFileWrites() throws Exception {
        Path pipe = directory.resolve("node.log");
        assertThat(new ProcessBuilder("mkfifo", pipe.toString()).start().waitFor())
                .isZero();
        try (RandomAccessFile pipeFile = new RandomAccessFile(pipe.toFile(), "rw")) {
            NodeLogging.configure(directory);
            Logger log = LoggerFactory.getLogger("kvctl.test");
            Thread logging = startDaemonThread(() -> {
                for (int i = 0; i < LINE_COUNT; i++) {
                    log.info("{} and so on, and so on, and so on, and so on, and so on", i);
                }
            });
            logging.join(20_000);
            assertThat(logging.isAlive()).as("still logging").isFalse();
            Thread reading = startDaemonThread(() -> readUntilEndMarker(pipeFile));
            NodeLogging.close();
            // Write the end marker while the reader thread is running, because the pipe may still be full.
            pipeFile.write(END_MARKER);
            reading.join();
        }
    }

    private static void readUntilEndMarker(RandomAccessFile pipe) {
        byte[] buffer = new byte[1 << 16];
        try {
            int count;
            do {
                count = pipe.read(buffer);
                assertThat(count).isPositive();
            } while (new String(buffer, 0, count, US_ASCII).indexOf(END_MARKER) < 0);
        } catch (IOException e) {
            throw new java.io.UncheckedIOException(e);
        }
    }
}
