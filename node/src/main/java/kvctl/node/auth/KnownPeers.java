package kvctl.node.auth;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.TreeMap;
import java.util.zip.CRC32C;
import kvctl.node.topology.Topology;
import kvctl.text.AtomicFile;

/**
 * Which data directory each peer had when it was first met, by its incarnation. A peer that comes back with another one
 * was wiped: it has forgotten votes and entries that others count on, so it is not listened to under its old name
 * (HAZARDS D11). One that was wiped before it was ever met here passes as new.
 *
 * <p>Kept in a small file, a line {@code nodeId incarnation xCRC32C} per peer, written before the first talk with a peer. A line
 * that is damaged is left out, and the peer met anew. Safe for use by many threads.
 */
public final class KnownPeers {
    private final Path file;
    private final TreeMap<Integer, Long> incarnations = new TreeMap<>();

    /** Names of the nodes that there are, by id; null as long as only the topology tells. */
    private volatile Map<Integer, String> names;

    /** Incarnations of nodes that lost their disk and were let in again. */
    private volatile Map<Integer, Long> replaced = Map.of();

    private volatile boolean outside;

    private boolean isNew;

    /** Remembers in memory only. */
    public KnownPeers() {
        this(null);
    }

    private KnownPeers(Path file) {
        this.file = file;
    }

    /**
     * Those of the file, if it is there, which is kept up to date from now on.
     *
     * @throws IOException if it can't be read; the message is one line for a user
     */
    public static KnownPeers read(Path file) throws IOException {
        KnownPeers known = new KnownPeers(file);
        if (!Files.exists(file)) {
            return known;
        }
        String found;
        try {
            found = Files.readString(file, StandardCharsets.ISO_8859_1);
        } catch (IOException e) {
            throw new IOException(file + " can't be read: " + e.getMessage(), e);
        }
        found.substring(0, found.lastIndexOf('\n') + 1).lines().forEach(known::read);
        if (!found.equals(text(known.incarnations))) {
            known.write(known.incarnations);
        }
        return known;
    }

    private void read(String line) {
        String[] words = line.split(" ");
        try {
            int nodeId = Integer.parseInt(words[0]);
            long incarnation = Long.parseLong(words[1]);
            boolean isOfAnOlderVersion = words.length == 2;
            if (isOfAnOlderVersion || line.equals(line(nodeId, incarnation))) {
                incarnations.put(nodeId, incarnation);
            }
        } catch (NumberFormatException | ArrayIndexOutOfBoundsException e) {
            return; // Damaged.
        }
    }

    private static String line(int nodeId, long incarnation) {
        String numbers = nodeId + " " + incarnation;
        CRC32C crc = new CRC32C();
        crc.update(numbers.getBytes(StandardCharsets.US_ASCII));
        return numbers + " x" + Long.toHexString(crc.getValue());
    }

    private static String text(Map<Integer, Long> all) {
        StringBuilder text = new StringBuilder();
        all.forEach(
                (nodeId, incarnation) -> text.append(line(nodeId, incarnation)).append('\n'));
        return text.toString();
    }

    /**
     * Takes over what the cluster has decided.
     *
     * @param newNames of the nodes that there are, by id
     * @param newReplaced incarnations of nodes that lost their disk and were let in again
     * @param isOutside this node is not let in yet, with this disk: what it knows of the cluster may be wrong
     * @param hasNothing this node has no part in the cluster yet: nobody counts on what it remembers of others' disks
     */
    public synchronized void know(
            Map<Integer, String> newNames, Map<Integer, Long> newReplaced, boolean isOutside, boolean hasNothing) {
        names = newNames;
        replaced = newReplaced;
        outside = isOutside;
        isNew = hasNothing;
        if (!incarnations.entrySet().containsAll(replaced.entrySet())) {
            TreeMap<Integer, Long> next = new TreeMap<>(incarnations);
            next.putAll(replaced);
            keep(next);
        }
    }

    /** Another node knows this one by a disk that is gone. */
    public void isLost() {
        outside = true;
    }

    boolean isOutside() {
        return outside;
    }

    /** True if the peer was let in again with this disk: the cluster has begun without it. */
    boolean hasReplaced(int nodeId, long incarnation) {
        Long known = replaced.get(nodeId);
        return known != null && known == incarnation;
    }

    /** Null: there is no such node, or it is not known here. */
    String name(int nodeId, Topology topology) {
        if (names != null) {
            return names.get(nodeId);
        }
        boolean isThere = nodeId >= 1 && nodeId <= topology.nodes().size();
        return isThere ? topology.node(nodeId).name() : null;
    }

    /** True if the peer is known, with another disk. */
    public synchronized boolean knowsOther(int nodeId, long incarnation) {
        Long known = incarnations.get(nodeId);
        return known != null && known != incarnation;
    }

    /** True if the peer is new or the same as ever. */
    public synchronized boolean accepts(int nodeId, long incarnation) {
        Long known = incarnations.get(nodeId);
        if (known != null && (known == incarnation || !isNew)) {
            return known == incarnation;
        }
        TreeMap<Integer, Long> next = new TreeMap<>(incarnations);
        next.put(nodeId, incarnation);
        keep(next);
        return true;
    }

    private void keep(TreeMap<Integer, Long> next) {
        if (file != null) {
            write(next);
        }
        incarnations.putAll(next);
    }

    private void write(TreeMap<Integer, Long> all) {
        try {
            AtomicFile.replaceDurably(file, text(all));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
