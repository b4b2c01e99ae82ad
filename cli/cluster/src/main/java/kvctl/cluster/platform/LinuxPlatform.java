package kvctl.cluster.platform;

import java.nio.charset.StandardCharsets;
import java.util.Optional;
import kvctl.platform.ProcFileSystem;

/** The platform for Linux, whose {@code /proc} file system is faster and more exact than the POSIX tools. */
final class LinuxPlatform extends PosixPlatform {
    /** The index of the start time, in ticks since boot, among the fields that follow the command name. */
    private static final int START_TICK_FIELD = 19;

    private static final int THREAD_COUNT_FIELD = 17;

    @Override
    public String readStartId(long pid) {
        String[] stat = readStatFields(Long.toString(pid));
        String bootId = ProcFileSystem.read("sys/kernel/random/boot_id").strip();
        return stat.length <= START_TICK_FIELD || bootId.isEmpty() ? "" : bootId + "/" + stat[START_TICK_FIELD];
    }

    @Override
    public ProcessId.State readState(long pid) {
        return readTaskState(Long.toString(pid));
    }

    /** The state is that of the first thread only. The others are counted, because a listing may omit some while they exit. */
    @Override
    public boolean hasExited(long pid) {
        String[] stat = readStatFields(Long.toString(pid));
        return stat.length <= THREAD_COUNT_FIELD
                || (parseState(stat[0].charAt(0)) == ProcessId.State.GONE
                        && Integer.parseInt(stat[THREAD_COUNT_FIELD]) <= 1);
    }

    private static ProcessId.State readTaskState(String directory) {
        String state = readStatFields(directory)[0];
        return state.isEmpty() ? ProcessId.State.GONE : parseState(state.charAt(0));
    }

    /** Returns the fields of a stat file that follow the command name, which may contain spaces. */
    private static String[] readStatFields(String directory) {
        String line = ProcFileSystem.read(directory + "/stat");
        return line.substring(line.lastIndexOf(')') + 1).strip().split(" ", -1);
    }

    @Override
    public boolean isStill(ProcessId process) {
        String threads = process.pid() + "/task/";
        return ProcFileSystem.listNumbers(threads).stream()
                .noneMatch(thread -> readTaskState(threads + thread) == ProcessId.State.RUNNING);
    }

    @Override
    public Optional<String[]> readCommandLine(long pid) {
        byte[] bytes = ProcFileSystem.read(pid + "/cmdline").getBytes(StandardCharsets.ISO_8859_1);
        return bytes.length == 0
                ? Optional.empty()
                : Optional.of(new String(bytes, StandardCharsets.UTF_8).split("\0", -1));
    }

    @Override
    String newSessionScript() {
        return "command -v setsid >/dev/null && exec setsid \"$@\"; " + super.newSessionScript();
    }

    @Override
    public String[] recoverArguments(Class<?> mainClass, String[] args) {
        return RawArgumentReader.recoverOriginalArguments(args);
    }

    @Override
    public boolean isTerminal(int descriptor) {
        String target = ProcFileSystem.readLink("self/fd/" + descriptor);
        return target.startsWith("/dev/pts/") || target.startsWith("/dev/tty") || target.equals("/dev/console");
    }

    @Override
    public boolean isStdoutPipe() {
        String target = ProcFileSystem.readLink("self/fd/1");
        return target.isEmpty() ? super.isStdoutPipe() : target.startsWith("pipe:") || target.startsWith("socket:");
    }
}
