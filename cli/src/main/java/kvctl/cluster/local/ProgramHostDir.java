package kvctl.cluster.local;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import kvctl.node.external.ProgramDiagnostic;

/**
 * The files of the process that runs the programs of a cluster. Only a cluster of programs has them:
 *
 * <pre>
 * HOME/clusters/NAME/stage/process.properties   which process that is
 *                          stage.out            what its Java machine says
 *                          NODE.start           asks it to start the node; it deletes the file when it has
 *                          NODE.exit            pid and exit code of the node's last process that has ended
 *                          checks               number of the last check
 *                          messages-N.tsv       {@link kvctl.node.external.MessageLog}
 *                          ports.properties     {@link kvctl.node.external.tcp.ProgramPorts}
 *                          remarks.tsv          {@link ProgramDiagnostic}
 * </pre>
 */
public record ProgramHostDir(Path root) {
    public static ProgramHostDir of(ClusterDir dir) {
        return new ProgramHostDir(dir.root().resolve("stage"));
    }

    /** The cluster is one of this machine, and runs a program. @param dir null: it is elsewhere */
    public static boolean isIn(ClusterDir dir) {
        return dir != null && Files.isDirectory(of(dir).root);
    }

    /** The cluster runs a program here, and that has a port of its own. */
    public static boolean hasPorts(ClusterDir dir) {
        return isIn(dir) && StoredTopology.read(dir).program().hasPort();
    }

    public Path outFile() {
        return root.resolve("stage.out");
    }

    public Path startFile(String node) {
        return root.resolve(node + ".start");
    }

    public Path exitFile(String node) {
        return root.resolve(node + ".exit");
    }

    private Path processFile() {
        return root.resolve("process.properties");
    }

    /** Empty if it does not run. */
    public Optional<ProcessRef> process() throws IOException {
        try {
            var properties = PropertyFiles.parseOwn(Files.readAllBytes(processFile()), root);
            return Optional.of(ClusterDir.process(properties))
                    .filter(process -> process.life() != ProcessRef.Life.GONE);
        } catch (NoSuchFileException | IllegalArgumentException e) {
            return Optional.empty();
        }
    }

    public void write(ProcessRef process) throws IOException {
        PropertyFiles.storeOwn(processFile(), ClusterDir.processProperties(process), root);
    }

    /**
     * A number that no check of this cluster has had, so that it finds none of their keys.
     *
     * @param first for a new cluster, whose program may have kept the data of an earlier one elsewhere
     */
    public long nextCheck(long first) throws IOException {
        synchronized (ProgramHostDir.class) { // A process may lock a file only once.
            try (FileChannel file = FileChannel.open(
                    root.resolve("checks"),
                    StandardOpenOption.CREATE,
                    StandardOpenOption.READ,
                    StandardOpenOption.WRITE)) {
                file.lock();
                ByteBuffer last = ByteBuffer.allocate(Long.BYTES);
                long next = file.read(last, 0) == Long.BYTES ? last.getLong(0) + 1 : first;
                file.write(ByteBuffer.allocate(Long.BYTES).putLong(0, next), 0);
                return next;
            }
        }
    }

    /**
     * What the programs have done wrong, without what only repeats: the first break of a rule of Raft, since the rest follows from
     * it, and the latest remark of each other kind.
     *
     * @param sinceMs since 1970
     */
    public List<ProgramDiagnostic> remarks(long sinceMs) {
        Map<ProgramDiagnostic.Kind, ProgramDiagnostic> notable = new LinkedHashMap<>();
        for (ProgramDiagnostic remark : ProgramDiagnostic.read(root)) {
            if (remark.atMs() >= sinceMs) {
                notable.merge(
                        remark.kind(),
                        remark,
                        (first, later) -> later.kind() == ProgramDiagnostic.Kind.RAFT ? first : later);
            }
        }
        List<ProgramDiagnostic> inTime = new ArrayList<>(notable.values());
        inTime.sort(Comparator.comparingLong(ProgramDiagnostic::atMs));
        return inTime;
    }
}
