package kvctl.cli.command.data;

import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import kvctl.cli.core.options.TtlOption;
import kvctl.cli.core.output.Keys;
import kvctl.protocol.Txn;
import kvctl.text.Bytes;
import kvctl.text.UserException;

/**
 * Parses the arguments of {@code kvctl txn} into a transaction. The position of an argument determines its meaning and
 * there are no reserved words, so a key or a value may be any text, even {@code put} or {@code then}.
 */
final class TxnParser {
    static final String TTL = "--ttl";

    private static final String TESTS = "is VALUE, is-not VALUE, version N, exists or absent";
    private static final String WRITES = "put, append, delete, incr, ttl or persist";

    private final List<String> words;
    private int next;

    private TxnParser(List<String> words) {
        this.words = words;
    }

    /**
     * Parses the arguments of {@code kvctl txn} into a transaction.
     *
     * @throws UserException a usage error that names the first invalid argument
     */
    static Txn read(List<String> words) {
        return new TxnParser(words).txn();
    }

    private Txn txn() {
        List<Txn.Condition> conditions = new ArrayList<>();
        if (skip("if")) {
            do {
                conditions.add(condition());
            } while (skip("and") || skip("if"));
            if (skip("then") && next == words.size()) {
                throw missing("a write: " + WRITES);
            }
        }
        List<Txn.Write> writes = new ArrayList<>();
        while (next < words.size()) {
            writes.add(write());
        }
        return new Txn(conditions, writes);
    }

    private Txn.Condition condition() {
        byte[] key = key();
        String test = take("a test: " + TESTS);
        return switch (test) {
            case "is" -> Txn.Condition.value(key, value());
            case "is-not" -> Txn.Condition.valueIsNot(key, value());
            case "version" -> Txn.Condition.version(key, number("a version"));
            case "exists" -> Txn.Condition.exists(key);
            case "absent" -> Txn.Condition.absent(key);
            default -> throw wrong("a test: " + TESTS);
        };
    }

    private Txn.Write write() {
        return switch (take("a write")) {
            case "put" -> Txn.Write.put(key(), value(), skip(TTL) ? time() : 0);
            case "append" -> Txn.Write.append(key(), value());
            case "delete" -> Txn.Write.delete(key());
            case "incr" -> Txn.Write.incr(key(), isAtNumber() ? number("an integer of 64 bits") : 1);
            case "ttl" -> Txn.Write.expire(key(), time());
            case "persist" -> Txn.Write.persist(key());
            case TTL -> throw misplacedTtl();
            case "if" -> throw usage("The conditions of a transaction stand before all its writes.");
            default -> throw wrong("a write: " + WRITES);
        };
    }

    private byte[] key() {
        return Keys.of(take("a KEY"));
    }

    private byte[] value() {
        return Bytes.of(take("a VALUE"));
    }

    private long time() {
        return TtlOption.parseMs(take("a TIME"));
    }

    private boolean isAtNumber() {
        return next < words.size() && words.get(next).matches("[-+]?[0-9].*");
    }

    private long number(String wanted) {
        try {
            return Long.parseLong(take(wanted));
        } catch (NumberFormatException e) {
            throw wrong(wanted);
        }
    }

    private boolean skip(String word) {
        boolean isThere = next < words.size() && words.get(next).equals(word);
        next += isThere ? 1 : 0;
        return isThere;
    }

    private String take(String wanted) {
        if (next == words.size()) {
            throw missing(wanted);
        }
        return words.get(next++);
    }

    private UserException missing(String wanted) {
        return usage("After " + shown(next - 1) + ", 'txn' needs " + wanted + ".");
    }

    /** Creates the usage error for the token that was just consumed, which is not what the grammar expects. */
    private UserException wrong(String wanted) {
        String place = next == 1 ? "" : " after " + shown(next - 2);
        return usage(shown(next - 1) + place + " is not " + (next == 1 ? "'if' or " : "") + wanted + ".");
    }

    private String shown(int place) {
        return Keys.name(Bytes.of(words.get(place)));
    }

    static UserException misplacedTtl() {
        return usage("In a transaction, --ttl stands directly after the put KEY VALUE that it is meant for.");
    }

    private static UserException usage(String message) {
        return UserException.usage(message, "kvctl help txn");
    }

    /** Supplies the keywords of the transaction syntax for tab completion. */
    static final class Known implements Iterable<String> {
        @Override
        public Iterator<String> iterator() {
            return List.of("if and then is is-not version exists absent put append delete incr ttl persist".split(" "))
                    .iterator();
        }
    }
}
