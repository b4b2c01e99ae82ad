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
class NodeLogTest {
    private static final int LINES = 10_000;

    /** Marks the end of the output. This character does not occur in any log line. */
    private static final char END = 4;

    @TempDir
    Path directory;

    @AfterEach
    void restore() throws JoranException {
        logAsOtherTestsDo();
    }

    static void logAsOtherTestsDo() throws JoranException {
        LoggerContext context = (LoggerContext) LoggerFactory.getILoggerFactory();
        context.reset();
        new ContextInitializer(context).autoConfig();
    }

    private static Thread daemon(Runnable body) {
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
    void C12_whoLogsNeverWaitsForWhoWrites() throws Exception {
        Path pipe = directory.resolve("node.log");
        assertThat(new ProcessBuilder("mkfifo", pipe.toString()).start().waitFor())
                .isZero();
        try (RandomAccessFile both = new RandomAccessFile(pipe.toFile(), "rw")) {
            NodeLog.open(directory);
            Logger log = LoggerFactory.getLogger("kvctl.test");
            Thread logging = daemon(() -> {
                for (int i = 0; i < LINES; i++) {
                    log.info("{} and so on, and so on, and so on, and so on, and so on", i);
                }
            });
            logging.join(20_000);
            assertThat(logging.isAlive()).as("still logging").isFalse();
            Thread reading = daemon(() -> readToEnd(both));
            NodeLog.close();
            both.write(END); // Written while the reader thread is running, because the pipe may still be full.
            reading.join();
        }
    }

    private static void readToEnd(RandomAccessFile pipe) {
        byte[] some = new byte[1 << 16];
        try {
            int count;
            do {
                count = pipe.read(some);
                assertThat(count).isPositive();
            } while (new String(some, 0, count, US_ASCII).indexOf(END) < 0);
        } catch (IOException e) {
            throw new java.io.UncheckedIOException(e);
        }
    }
}
