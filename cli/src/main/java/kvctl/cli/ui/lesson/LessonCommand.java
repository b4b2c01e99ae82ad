package kvctl.cli.ui.lesson;

import java.util.Iterator;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Rows;
import kvctl.cli.core.shell.Runner;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.shell.StopSignal;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code lesson} command, which lists the lessons or runs one in the terminal. */
@Command(
        name = "lesson",
        header = "Learn Raft on your cluster: guess what happens next, then watch it.",
        description =
                "%nA lesson takes a few minutes. It breaks the cluster on purpose and repairs it afterwards, also after Ctrl-C. It "
                        + "writes and deletes keys that begin with 'lesson' or '{lesson}'. Without a name, the lessons are listed. Exits with 10 if "
                        + "the cluster did not behave as the lesson expects; a script goes on with its next line. The page of 'kvctl ui' "
                        + "has the same lessons. The lesson 'mistake' is for a cluster of examples/programs/mistakes.py.",
        footer = {
            "  List the lessons:",
            "    kvctl lesson",
            "  Learn what happens to a leader without a majority:",
            "    kvctl lesson minority",
            "  Watch it without being asked:",
            "    kvctl lesson minority --auto"
        })
public final class LessonCommand implements Callable<Integer> {
    private final Shell shell;
    private final Runner commands;

    @Parameters(
            arity = "0..1",
            paramLabel = "NAME",
            completionCandidates = Names.class,
            description = "Name of a lesson.")
    private String name;

    @Option(names = "--auto", description = "Run to the end without asking or waiting.")
    private boolean auto;

    /**
     * Creates the {@code lesson} command.
     *
     * @param commands runs the commands of a lesson
     */
    public LessonCommand(Shell shell, Runner commands) {
        this.shell = shell;
        this.commands = commands;
    }

    @Override
    public Integer call() {
        boolean isOfPrograms = shell.isOfPrograms();
        List<Lesson> lessons = isOfPrograms ? Lesson.ofPrograms() : Lesson.all();
        if (name == null) {
            try (Rows rows = shell.rows("lesson-list", Column.text("name"), Column.text("title"))) {
                lessons.forEach(lesson -> rows.row(lesson.name(), lesson.title()));
            }
            return 0;
        }
        if (names(isOfPrograms ? Lesson.all() : Lesson.ofPrograms()).anyMatch(name::equals)) {
            throw new UserException(
                    ExitCode.CONFLICT,
                    "The lesson '" + name + "' needs "
                            + (isOfPrograms ? "kvctl's own nodes" : "a program with a mistake") + ".",
                    "kvctl cluster up "
                            + (isOfPrograms ? "--name demo" : "--program 'examples/programs/mistakes.py 3 {data}'"));
        }
        Lesson lesson = Lesson.named(lessons, name);
        // Use a new runner, so that a check already running in this shell does not affect the lesson's commands.
        Runner own = commands.on(shell);
        try (StopSignal stop = new StopSignal(shell)) {
            LessonView audience = new TerminalLessonView(shell, auto, stop::isAsked);
            String score = new LessonRunner(new ShellCluster(shell, own), lesson, audience, stop::isAsked).give();
            int code = stop.code();
            if (code == 0 && score != null) {
                shell.console().line("\n" + score);
            } else if (code != 0 && !shell.isRepl()) {
                // Clear the cancellation, so that a script that continues after errors can run its next command.
                shell.uncancel();
            }
            return code;
        }
    }

    private static Stream<String> names(List<Lesson> lessons) {
        return lessons.stream().map(Lesson::name);
    }

    /** Supplies the lesson names for tab completion. */
    static final class Names implements Iterable<String> {
        @Override
        public Iterator<String> iterator() {
            return Stream.concat(names(Lesson.all()), names(Lesson.ofPrograms()))
                    .iterator();
        }
    }
}
