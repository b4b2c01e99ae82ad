package kvctl.node.external;

import java.io.IOException;
import java.util.function.Consumer;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Response.Code;

/** How the programs of a stage are talked to, and how they talk to each other. For the stage's thread, unless a method says so. */
public interface ProgramDriver {
    /** The time that a reply is awaited beyond its deadline: the client gives up first, and says so in its own words. */
    long LATE_MS = 100;

    /** A program has been started. */
    void enter(ProgramNode actor);

    /**
     * Waits until the program takes requests; for any other thread.
     *
     * @return null if it does, or has ended; else why it does not, in a sentence or two
     */
    String awaitReady(ProgramNode actor, long limitMs) throws InterruptedException;

    /** Why a program must be ended, in a sentence; null: it may go on. For any other thread, which asks every few seconds. */
    default String objection(ProgramNode actor) {
        return null;
    }

    /** The program has ended, and so have its faults. */
    void leave(ProgramNode actor);

    /** The faults in force at this node have changed. */
    void obey(ProgramNode actor);

    /**
     * Asks a program about keys.
     *
     * @param deadlineMs on the {@link kvctl.node.loop.RealClock}
     * @param answer gets the response once, soon after the deadline at the latest; a definite refusal only if nothing has happened
     */
    void ask(ProgramNode actor, Request request, long deadlineMs, Consumer<Response> answer);

    /** Called some twenty times a second. */
    void tick() throws IOException;

    /** kvctl's answers for the replies of a program, whichever protocol it speaks. No key has a version. */
    final class Answers {
        public static final Response NOT_FOUND = new Response.NotFound(0, ProgramHost.GROUP_ID, 0);
        public static final Response NO_REPLY = refused(Code.LOST_LEADERSHIP, "no reply in time");
        public static final Response UNFIT = refused(Code.LOST_LEADERSHIP, "its reply does not fit the request");

        private static final int SAID_CHARS = 200;

        private Answers() {}

        public static Response value(byte[] value) {
            return new Response.Value(value, 0, ProgramHost.GROUP_ID, 0);
        }

        public static Response written(int valueBytes) {
            return new Response.Written(0, valueBytes, ProgramHost.GROUP_ID, 0);
        }

        public static Response unchanged(boolean keyExists) {
            return new Response.Unchanged(keyExists ? 1 : 0, 0, ProgramHost.GROUP_ID, 0);
        }

        /** @param said by the program, of any length */
        public static Response refused(Code code, String said) {
            String text = LoggedMessage.shown(said, SAID_CHARS);
            return new Response.Refused(
                    code, code == Code.BAD_REQUEST ? "The program refuses that: " + text + "." : text, 0);
        }
    }
}
