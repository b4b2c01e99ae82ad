package kvctl.node.topology;

/**
 * The request templates for reading, writing and deleting the keys of an external program that uses HTTP. Each consists
 * of an HTTP method, a space, and a path that contains the {@link #KEY} placeholder. The path of a write may omit it if
 * the {@linkplain HttpFormat#putBody body} contains it.
 *
 * @param put the template for a write. The value is sent as the request body, unless the path contains {@link #VALUE}.
 */
public record HttpPaths(String get, String put, String delete) {
    public static final String KEY = "{key}";
    public static final String VALUE = "{value}";
    public static final HttpPaths DEFAULT = new HttpPaths("GET /kv/{key}", "PUT /kv/{key}", "DELETE /kv/{key}");

    /**
     * Validates a request template and returns it with its whitespace normalized.
     *
     * @param defaultTemplate the default value of the same setting
     * @param isKeyInBody whether the body of the request contains the key
     * @throws IllegalArgumentException if the template is invalid; the message completes a sentence that starts with
     *     the setting's name
     */
    static String parseTemplate(String text, String defaultTemplate, boolean isKeyInBody) {
        String request = text.strip().replaceFirst("\\s+", " ");
        if (!request.matches("[A-Z]+ /[!-~]*") || !(isKeyInBody || request.contains(KEY))) {
            throw new IllegalArgumentException(
                    "must be a method and a path with {key}, such as '" + defaultTemplate + "', not '" + text + "'.");
        }
        boolean isPut = defaultTemplate.equals(DEFAULT.put());
        String rest = request.replace(KEY, "");
        if ((isPut ? rest.replace(VALUE, "") : rest).matches(".*[{}].*")) {
            throw new IllegalArgumentException(
                    "can have only " + (isPut ? "{key} and {value}" : KEY) + " in braces, not '" + text + "'.");
        }
        return request;
    }
}
