package kvctl.cli.core.shell;

import java.util.OptionalInt;
import java.util.function.Consumer;
import picocli.CommandLine;

/** Runs command lines: the command tree, for those commands that have others run and stand below it. */
public interface Runner {
    /** Runs one command line, given as words, and reports its error if it has one. Returns the exit code. */
    int run(String... words);

    /**
     * Runs {@code put KEY VALUE}, {@code append KEY VALUE} or {@code delete KEY} without the argument parser, which takes longer
     * than the write.
     *
     * @return the exit code; empty if the words are another command, which needs {@link #run}
     */
    OptionalInt runPlainWrite(String... words);

    /** As {@link #run}, inside of a command that runs, whose settings are the defaults. */
    int runInside(String... words);

    /** Looks whether the words are understood, without running anything. Returns 0 or the exit code of the error. */
    int check(String... words);

    /** Runs the commands of a file, and shows each. Returns 0 or the exit code of the one that failed. */
    int runFile(String file);

    /**
     * Talks to the user on the process's terminal until the user leaves.
     *
     * @param onStart told before the first prompt how to end it, from any thread
     */
    void openPrompt(Consumer<Runnable> onStart);

    /** All commands with their options, to be looked at. */
    CommandLine tree();

    /** The same commands with other streams and settings. */
    Runner on(Shell other);
}
