package kvctl.node.resp.command;

import java.util.ArrayList;
import java.util.List;

/** Implements {@code LCS}, which finds the longest common subsequence of two values by dynamic programming. */
final class Lcs {
    /**
     * Limit on the product of the two value lengths, because the event loop fills a table of that size (HAZARDS A1).
     */
    private static final int CELLS_MAX = 1 << 20;

    private final byte[] first;
    private final byte[] second;

    /** The length of the longest common subsequence for each pair of prefixes. */
    private final char[] lengths;

    /** A contiguous run of bytes that is common to both values, with its start offset in each. */
    private record Run(int inFirst, int inSecond, int length) {
        Reply reply(boolean withLength) {
            return withLength
                    ? new Reply.All(List.of(range(inFirst), range(inSecond), Reply.number(length)))
                    : new Reply.All(List.of(range(inFirst), range(inSecond)));
        }

        private Reply range(int from) {
            return new Reply.All(List.of(Reply.number(from), Reply.number(from + length - 1L)));
        }
    }

    private Lcs(byte[] first, byte[] second, OptimisticTxn draft) {
        long cells = (long) first.length * second.length;
        if (cells > CELLS_MAX) {
            throw new RedisCommandException("ERR LCS takes values whose lengths multiply to " + CELLS_MAX + " at most");
        }
        draft.spend(Long.BYTES * (int) cells); // Computing a table cell costs more than copying a byte.
        this.first = first;
        this.second = second;
        this.lengths = new char[(int) cells];
        for (int cell = 0; cell < lengths.length; cell++) {
            int i = cell / second.length;
            int j = cell % second.length;
            int longest = first[i] == second[j] ? upTo(i - 1, j - 1) + 1 : Math.max(upTo(i - 1, j), upTo(i, j - 1));
            lengths[cell] = (char) longest;
        }
    }

    static Reply run(byte[][] words, OptimisticTxn draft) {
        List<String> options = new ArrayList<>();
        long least = 0;
        int at = 3;
        while (at < words.length) {
            String option = RedisCommand.upper(words[at++]);
            if (option.equals("MINMATCHLEN") && at < words.length) {
                least = KeyCommands.whole(words[at++]);
            } else if (List.of("LEN", "IDX", "WITHMATCHLEN").contains(option)) {
                options.add(option);
            } else {
                throw new RedisCommandException(RedisCommandException.SYNTAX);
            }
        }
        if (options.contains("LEN") && options.contains("IDX")) {
            throw new RedisCommandException("ERR If you want both the length and indexes, please just use IDX.");
        }
        Lcs both = new Lcs(StringOps.bytes(draft.value(words[1])), StringOps.bytes(draft.value(words[2])), draft);
        if (options.contains("IDX")) {
            return both.places(least, options.contains("WITHMATCHLEN"));
        }
        return options.contains("LEN") ? Reply.number(both.length()) : Reply.bulk(both.sequence());
    }

    private int upTo(int i, int j) {
        return i < 0 || j < 0 ? 0 : lengths[i * second.length + j];
    }

    private int length() {
        return upTo(first.length - 1, second.length - 1);
    }

    /** Returns the contiguous matches that make up the subsequence, from last to first. */
    private List<Run> runs() {
        List<Run> runs = new ArrayList<>();
        int i = first.length - 1;
        int j = second.length - 1;
        while (i >= 0 && j >= 0) {
            int same = 0;
            while (same <= Math.min(i, j) && first[i - same] == second[j - same]) {
                same++;
            }
            if (same > 0) {
                i -= same;
                j -= same;
                runs.add(new Run(i + 1, j + 1, same));
            } else if (upTo(i - 1, j) > upTo(i, j - 1)) {
                i--;
            } else {
                j--;
            }
        }
        return runs;
    }

    private byte[] sequence() {
        byte[] sequence = new byte[length()];
        int at = sequence.length;
        for (Run run : runs()) {
            at -= run.length();
            System.arraycopy(first, run.inFirst(), sequence, at, run.length());
        }
        return sequence;
    }

    private Reply places(long least, boolean withLengths) {
        Reply matches = new Reply.All(runs().stream()
                .filter(run -> run.length() >= least)
                .map(run -> run.reply(withLengths))
                .toList());
        int length = length();
        return out -> {
            out.map(2);
            out.text("matches");
            matches.to(out);
            out.text("len");
            out.number(length);
        };
    }
}
