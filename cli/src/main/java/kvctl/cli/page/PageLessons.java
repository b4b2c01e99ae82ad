package kvctl.cli.page;

import kvctl.cli.lesson.Classroom;
import kvctl.cli.lesson.Lesson;
import kvctl.cli.live.Viewers;
import kvctl.cli.print.Json;
import kvctl.cli.shell.Shell;
import kvctl.text.UserException;

/** Begins and ends the lessons of the page. One runs at a time, in a thread of its own. */
final class PageLessons implements AutoCloseable {
    /** For setting the cluster right when the page ends in the middle of a lesson. */
    private static final long TIDY_MS = 60_000;

    private final PageShell shells;
    private final Viewers viewers;
    private final Thread atExit = new Thread(this::end, "kvctl-lesson-exit");
    private volatile Running running;

    private record Running(PageAudience audience, Shell shell, Thread thread) {}

    PageLessons(PageShell shells, Viewers viewers) {
        this.shells = shells;
        this.viewers = viewers;
        Json all = new Json().open('[');
        for (Lesson lesson : Lesson.all()) {
            all.open('{').name("name").text(lesson.name());
            all.name("title").text(lesson.title()).close('}');
        }
        viewers.tell("lessons", all.close(']').toString());
        Runtime.getRuntime().addShutdownHook(atExit);
    }

    /** Obeys {@code begin NAME}, {@code end}, or {@code TURN WORD} as {@link PageAudience#reply} takes it; any thread. */
    String obey(String line) {
        String[] words = line.split(" ", 2);
        Running now = running;
        try {
            if (words[0].equals("end")) {
                end();
            } else if (words[0].equals("begin") && words.length == 2) {
                begin(Lesson.named(words[1]));
            } else if (words[0].matches("[0-9]{1,6}") && words.length == 2 && now != null) {
                now.audience().reply(Integer.parseInt(words[0]), words[1]);
            }
            return "{\"code\":0}";
        } catch (UserException e) {
            Json json = new Json().open('{').name("code").number(e.code().code());
            return json.name("err").text(e.getMessage()).close('}').toString();
        }
    }

    private synchronized void begin(Lesson lesson) {
        stop();
        PageAudience audience = new PageAudience(lesson, viewers);
        Shell shell = shells.open();
        Thread thread = new Thread(() -> give(lesson, audience, shell), "kvctl-lesson");
        thread.setDaemon(true);
        running = new Running(audience, shell, thread);
        thread.start();
    }

    private void give(Lesson lesson, PageAudience audience, Shell shell) {
        try (shell) {
            String score = new Classroom(shell, shells.commands(shell), lesson, audience, audience::isStopped).give();
            audience.end("done", "The lesson is over" + (score == null ? "." : ": " + score));
        } catch (RuntimeException e) {
            audience.end(
                    audience.isStopped() ? "done" : "failed",
                    shell.errors().known(e).getMessage());
        }
    }

    private synchronized void end() {
        stop();
        viewers.tell("lesson", "null");
    }

    /** Returns when the cluster is set right. */
    private void stop() {
        if (running == null) {
            return;
        }
        running.audience().stop(running.shell()::cancel);
        try {
            running.thread().join(TIDY_MS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        running = null;
    }

    @Override
    public void close() {
        end();
        Runtime.getRuntime().removeShutdownHook(atExit);
    }
}
