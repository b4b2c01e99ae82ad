package kvctl.storage.xodus;

import java.util.Arrays;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import jetbrains.exodus.log.Log;
import kvctl.storage.common.Prefetch;

/**
 * Reads Patricia trees on a pool of threads, and leaves their records in the {@link PrefetchCache}. A stored tree is
 * immutable, so the threads share no other state with the event loop. The threads and the cached records exist only
 * while there are prefetches.
 */
final class Prefetcher {
    private static final int MAX_THREADS = Prefetch.MAX_CONCURRENT_READS;
    private static final long THREAD_IDLE_SECONDS = 5;

    /** Bounds the prefetches of reads that have timed out. With more than this, the event loop reads by itself. */
    static final int MAX_QUEUED = 8192;

    private final Log log;
    private final PrefetchCache cache;
    private final ReadLatency latency = new ReadLatency();
    private final AtomicBoolean wasUsed = new AtomicBoolean();
    private final AtomicBoolean isProbing = new AtomicBoolean();
    private final ThreadPoolExecutor threads = new ThreadPoolExecutor(
            MAX_THREADS, MAX_THREADS, THREAD_IDLE_SECONDS, TimeUnit.SECONDS, new LinkedBlockingQueue<>(), task -> {
                Thread thread = new Thread(task, "prefetch");
                thread.setDaemon(true);
                return thread;
            });

    private volatile Runnable listener = () -> {};

    Prefetcher(Log log, long cacheBytes) {
        this.log = log;
        this.cache = new PrefetchCache(cacheBytes);
        threads.allowCoreThreadTimeOut(true);
    }

    PrefetchCache cache() {
        return cache;
    }

    ReadLatency latency() {
        return latency;
    }

    void setListener(Runnable newListener) {
        listener = newListener;
    }

    /** Fetches the path from a node to a value, given the part of the key that the node's ancestors do not cover. */
    Prefetch fetchValue(SharedTransaction txn, long address, byte[] keySuffix) {
        return submit(txn, true, reader -> reader.readAndDiscard(PatriciaNode.findValue(reader, address, keySuffix)));
    }

    Prefetch fetchRange(SharedTransaction txn, long rootAddress, byte[] from, Prefetch.Range range) {
        return submit(txn, range.needsValues(), reader -> readRange(reader, rootAddress, from, range));
    }

    /** Reads the rows of a range and the next one, at which a scan notices its end. */
    private void readRange(XodusLogReader reader, long rootAddress, byte[] from, Prefetch.Range range) {
        PatriciaTreeIterator nodes = new PatriciaTreeIterator(reader, rootAddress, 0);
        byte[] prefix = range.prefix();
        long rows = 0;
        long bytes = 0;
        for (boolean hasNode = nodes.seek(from); hasNode && !threads.isShutdown(); hasNode = nodes.advance()) {
            int valueLength = nodes.node().valueLength();
            if (valueLength < 0) {
                continue;
            }
            byte[] key = nodes.key();
            boolean hasPrefix = Arrays.equals(key, 0, Math.min(key.length, prefix.length), prefix, 0, prefix.length);
            if (!hasPrefix
                    || rows++ == range.maxRows()
                    || bytes >= range.maxBytes()
                    || reader.waitNs() > range.maxWaitNs()) {
                return;
            }
            bytes += key.length + valueLength;
            if (range.needsValues()) {
                nodes.node().seekToValue(reader);
                reader.readAndDiscard(valueLength);
            }
        }
    }

    private Prefetch submit(SharedTransaction txn, boolean needsValues, Consumer<XodusLogReader> read) {
        if (threads.getQueue().size() >= MAX_QUEUED) {
            return Prefetch.NONE;
        }
        AtomicBoolean isDone = new AtomicBoolean();
        txn.retain();
        threads.execute(() -> {
            try {
                if (!threads.isShutdown()) {
                    read.accept(XodusLogReader.forPrefetch(log, this, needsValues));
                }
            } catch (RuntimeException e) {
                // The event loop repeats the read, and reports the failure.
            } finally {
                wasUsed.set(true);
                isDone.set(true);
                listener.run();
                txn.release();
            }
        });
        return isDone::get;
    }

    /** Runs a read that only measures the disk, unless the previous one has not finished. */
    void startProbe(Runnable read) {
        if (!isProbing.compareAndSet(false, true)) {
            return;
        }
        threads.execute(() -> {
            try {
                read.run();
            } finally {
                isProbing.set(false);
            }
        });
    }

    /** Empties the cache unless a prefetch has run since the previous call. */
    void releaseMemoryIfIdle() {
        if (threads.getActiveCount() == 0 && !wasUsed.getAndSet(false)) {
            cache.clear();
        }
    }

    /** Waits for the threads without interrupting them, which would close the files that they read (HAZARDS D3). */
    void close() {
        threads.shutdown();
        try {
            threads.awaitTermination(1, TimeUnit.MINUTES);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
