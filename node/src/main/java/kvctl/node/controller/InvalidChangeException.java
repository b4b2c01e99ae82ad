package kvctl.node.controller;

/**
 * Signals that a requested configuration change is invalid. Its message is returned to the client. The exception never
 * propagates out of this package.
 */
final class InvalidChangeException extends Exception {
    private static final long serialVersionUID = 1;

    InvalidChangeException(String message) {
        super(message, null, false, false);
    }

    /**
     * Checks a precondition of a configuration change.
     *
     * @throws InvalidChangeException with the given message if the condition is false
     */
    static void throwUnless(boolean condition, String message) throws InvalidChangeException {
        if (!condition) {
            throw new InvalidChangeException(message);
        }
    }

    /**
     * Quotes a client-supplied name for use in a one-line message, truncating it to 64 code points and replacing
     * control characters.
     */
    static String quoteName(String name) {
        StringBuilder text = new StringBuilder("'");
        name.codePoints()
                .limit(64)
                .map(c -> Character.isISOControl(c) || c == 0x2028 || c == 0x2029 ? '?' : c)
                .forEach(text::appendCodePoint);
        return text.append(name.codePointCount(0, name.length()) > 64 ? "...'" : "'")
                .toString();
    }
}
