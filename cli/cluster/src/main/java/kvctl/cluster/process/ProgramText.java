package kvctl.cluster.process;

import kvctl.text.Bytes;

/** Shortens and escapes the untrusted text that an external program has written. */
public final class ProgramText {
    private ProgramText() {}

    /**
     * Truncates text from an external program to {@code maxChars} characters plus an ellipsis, and replaces tabs and
     * line breaks with spaces.
     */
    public static String truncate(String text, int maxChars) {
        boolean splitsSurrogatePair = text.length() > maxChars && Character.isHighSurrogate(text.charAt(maxChars - 1));
        String truncated = text.length() <= maxChars
                ? text
                : text.substring(0, splitsSurrogatePair ? maxChars - 1 : maxChars) + "...";
        return truncated.replace('\t', ' ').replace('\n', ' ').replace('\r', ' ');
    }

    /** Truncates text from an external program and escapes it so that it is safe to print. */
    public static String toPrintable(String text, int maxChars) {
        return Bytes.toPrintable(Bytes.fromText(truncate(text, maxChars)), false);
    }
}
