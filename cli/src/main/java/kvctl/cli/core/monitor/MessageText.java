package kvctl.cli.core.monitor;

import java.util.List;
import kvctl.node.external.LoggedMessage;
import kvctl.node.external.LoggedMessage.Fate;
import kvctl.text.Bytes;

/** What the terminal and the page say of a message; all of it is safe to print. */
public final class MessageText {
    /** A busy machine alone holds a message for some milliseconds. */
    private static final long LATE_MS = 20;

    private MessageText() {}

    public static String shown(String text) {
        for (int i = 0; i < text.length(); i++) {
            if (text.charAt(i) < ' ' || text.charAt(i) > '~') {
                return Bytes.shown(Bytes.of(text), false);
            }
        }
        return text; // Nearly always, and far quicker.
    }

    public static boolean isLost(LoggedMessage message) {
        return message.fate() != Fate.ARRIVED && message.fate() != Fate.HELD;
    }

    /** The fate of the message; empty if it arrived at once. */
    public static String fate(LoggedMessage message) {
        long ms = (message.loggedUs() - message.sentUs()) / 1000;
        return switch (message.fate()) {
            case ARRIVED -> ms < LATE_MS ? "" : "after " + ms + " ms";
            case HELD -> "held";
            case CUT -> "lost: link cut";
            case DROPPED -> "lost: dropped";
            case UNHEARD -> "lost: " + shown(message.to()) + " is not running";
        };
    }

    /** The body without the type at its beginning, for where the type stands beside it and room is short. */
    public static String gist(LoggedMessage message) {
        String body = message.body();
        for (String colon : List.of(":", ": ")) {
            String begin = "{\"type\"" + colon + "\"" + message.type() + "\"";
            if (body.startsWith(begin + ",")) {
                return shown("{" + body.substring(begin.length() + 1).stripLeading());
            } else if (body.equals(begin + "}")) {
                return "";
            }
        }
        return shown(body);
    }
}
