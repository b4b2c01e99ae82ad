package kvctl.cli.command.repl;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import kvctl.cli.core.output.Format;
import kvctl.cli.core.shell.Consistency;
import kvctl.cli.core.shell.Settings;
import kvctl.cli.core.syntax.Words;
import kvctl.client.Reads;
import kvctl.protocol.Ack;
import kvctl.text.Durations;
import kvctl.text.UserException;

/** Holds and validates the settings of a REPL session, which {@code \set} shows and changes. */
final class ReplSettings {
    static final String PROMPT = "{cluster} {up}/{nodes} s{served}/{shards}{problems}> ";

    /**
     * The value of the {@code "read"} and {@code "ack"} settings that selects the default from the cluster's topology.
     */
    static final String AS_TOPOLOGY = "default";

    private static final Map<String, String> DEFAULTS = new LinkedHashMap<>();

    static {
        DEFAULTS.put("prompt", PROMPT);
        DEFAULTS.put("timing", "on");
        DEFAULTS.put("notices", "on");
        DEFAULTS.put("suggest", "on");
        DEFAULTS.put("format", "auto");
        DEFAULTS.put("vertical", "off");
        DEFAULTS.put("timeout", "2s");
        DEFAULTS.put("read", AS_TOPOLOGY);
        DEFAULTS.put("ack", AS_TOPOLOGY);
    }

    private final Map<String, String> values = new LinkedHashMap<>(DEFAULTS);

    /**
     * Creates the default settings.
     *
     * @param base the settings from the environment and the command line, which supply the initial {@code "read"} and
     *     {@code "ack"} values
     */
    ReplSettings(Settings base) {
        values.put("read", base.reads() == null ? AS_TOPOLOGY : Consistency.word(base.reads()));
        values.put("ack", base.ack() == null ? AS_TOPOLOGY : Consistency.word(base.ack()));
    }

    static List<String> names() {
        return List.copyOf(DEFAULTS.keySet());
    }

    String get(String name) {
        return values.get(name);
    }

    boolean isOn(String name) {
        return values.get(name).equals("on");
    }

    /**
     * Validates and changes a setting.
     *
     * @throws UserException if the setting does not exist or the value is invalid
     */
    void set(String name, String value) {
        if (!DEFAULTS.containsKey(name)) {
            String near = Words.nearest(name, DEFAULTS.keySet());
            throw UserException.usage(
                    "There is no setting '" + name + "'." + (near == null ? "" : " Did you mean '" + near + "'?"),
                    "\\set lists them");
        }
        switch (name) {
            case "timing", "notices", "suggest", "vertical" -> {
                String word = value.toLowerCase(Locale.ROOT);
                if (!word.equals("on") && !word.equals("off")) {
                    throw UserException.usage("'" + name + "' is on or off, not '" + value + "'.", null);
                }
                values.put(name, word);
            }
            case "format" -> values.put(name, format(value).word());
            case "timeout" -> {
                Durations.parseMs(value);
                values.put(name, value);
            }
            case "read" -> {
                reads(value);
                values.put(name, value);
            }
            case "ack" -> {
                ack(value);
                values.put(name, value);
            }
            default -> values.put(name, value);
        }
    }

    static Reads reads(String word) {
        return word.equals(AS_TOPOLOGY) ? null : Consistency.reads(word);
    }

    static Ack ack(String word) {
        return word.equals(AS_TOPOLOGY) ? null : Consistency.ack(word);
    }

    static Format format(String word) {
        for (Format format : Format.values()) {
            if (format.word().equals(word.toLowerCase(Locale.ROOT))) {
                return format;
            }
        }
        throw UserException.usage("'" + word + "' is not a format.", "auto, table, json, ndjson, csv, tsv or raw");
    }

    /** Returns one row per setting, with its name, current value and default value. */
    List<String[]> rows() {
        List<String[]> rows = new ArrayList<>();
        values.forEach((name, value) -> rows.add(new String[] {name, value, DEFAULTS.get(name)}));
        return rows;
    }
}
