package kvctl.cli.ui.lesson;

import java.util.List;

/** The people to whom a lesson is given: at a terminal, or in front of the page. Texts may have line breaks that mean nothing. */
public interface LessonView {
    /** The teacher's wish after a step, or in place of a guess. */
    enum Wish {
        GO_ON,
        AGAIN,
        END
    }

    /** @param guess number of a choice, from 1; 0 if it is none of them; null if nobody guessed */
    record Reply(Wish wish, Integer guess) {}

    /** Asks before the cluster is set right. @param problem a sentence */
    boolean agreesToMend(String problem);

    /** @param groupId of the group that the lesson is about */
    void begin(String title, int groupId);

    /** @param number from 1 */
    void step(int number, int steps);

    void say(String text);

    /** Waits for the guess. */
    Reply ask(String question, List<String> choices);

    /** A command begins. */
    void runs(String command);

    /** @param error the first line of it; null if the command had none */
    void ran(String printed, String error);

    /**
     * Tells the answer to the last question.
     *
     * @param verdict on the guess; empty if there was none
     */
    void answer(int number, String choice, String verdict);

    /** Waits until the teacher has finished the step. */
    Wish next();

    /** The audience watches the picture, so elections are shown in slow motion. */
    default boolean seesPicture() {
        return false;
    }

    /** The lesson waits for the cluster. @param claim what the nodes are to confirm; null: they have */
    default void awaits(String claim) {}

    /** Stops the picture until the next command, so that a passing state can be discussed. */
    default void holdPicture() {}

    /** Shows the shards in place of the group. */
    default void showShards() {}
}
