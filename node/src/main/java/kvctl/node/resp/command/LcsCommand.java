package kvctl.node.resp.command;

import java.util.ArrayList;
import java.util.List;

/** Implements {@code LCS}, which finds the longest common subsequence of two values by dynamic programming. */
final class LcsCommand {
    /**
     * Limit on the product of the two value lengths, because the event loop fills a table of that size (HAZARDS A1).
     */
    private static final int MAX_TABLE_CELLS = 1 << 20;

    private final byte[] first;
    private final byte[] second;

    /** The length of the longest common subsequence for each pair of prefixes. */
    private final char[] lengths;

    /** A contiguous run of bytes that is common to both values, with its start offset in each. */
    private record Match(int firstOffset, int secondOffset, int length) {
        Reply toReply(boolean withLength) {
            return withLength
                    ? new Reply.ArrayReply(
                            List.of(rangeReply(firstOffset), rangeReply(secondOffset), Reply.ofInteger(length)))
                    : new Reply.ArrayReply(List.of(rangeReply(firstOffset), rangeReply(secondOffset)));
        }

        private Reply rangeReply(int from) {
            return new Reply.ArrayReply(List.of(Reply.ofInteger(from), Reply.ofInteger(from + length - 1L)));
        }
    }

    private LcsCommand(byte[] first, byte[] second, OptimisticTxn txn) {
        long cells = (long) first.length * second.length;
        if (cells > MAX_TABLE_CELLS) {
            throw new RedisCommandException(
                    "ERR values are too long for LCS: the product of their lengths can't exceed " + MAX_TABLE_CELLS);
        }
        // Charge eight bytes of work per cell of the LCS table, because computing a cell costs more than copying a
        // byte.
        txn.chargeCpuBudget(Long.BYTES * (int) cells);
        this.first = first;
        this.second = second;
        this.lengths = new char[(int) cells];
        for (int cell = 0; cell < lengths.length; cell++) {
            int i = cell / second.length;
            int j = cell % second.length;
            int longest = first[i] == second[j]
                    ? prefixLcsLength(i - 1, j - 1) + 1
                    : Math.max(prefixLcsLength(i - 1, j), prefixLcsLength(i, j - 1));
            lengths[cell] = (char) longest;
        }
    }

    static Reply run(byte[][] args, OptimisticTxn txn) {
        List<String> options = new ArrayList<>();
        long minMatchLength = 0;
        int at = 3;
        while (at < args.length) {
            String option = RedisCommand.toUpperCase(args[at++]);
            if (option.equals("MINMATCHLEN") && at < args.length) {
                minMatchLength = KeyCommands.parseInteger(args[at++]);
            } else if (List.of("LEN", "IDX", "WITHMATCHLEN").contains(option)) {
                options.add(option);
            } else {
                throw new RedisCommandException(RedisCommandException.SYNTAX_ERROR);
            }
        }
        if (options.contains("LEN") && options.contains("IDX")) {
            throw new RedisCommandException("ERR If you want both the length and indexes, please just use IDX.");
        }
        LcsCommand lcs = new LcsCommand(
                StringOps.nullToEmpty(txn.value(args[1])), StringOps.nullToEmpty(txn.value(args[2])), txn);
        if (options.contains("IDX")) {
            return lcs.matchPositionsReply(minMatchLength, options.contains("WITHMATCHLEN"));
        }
        return options.contains("LEN")
                ? Reply.ofInteger(lcs.subsequenceLength())
                : Reply.ofBulkString(lcs.buildSubsequence());
    }

    private int prefixLcsLength(int i, int j) {
        return i < 0 || j < 0 ? 0 : lengths[i * second.length + j];
    }

    private int subsequenceLength() {
        return prefixLcsLength(first.length - 1, second.length - 1);
    }

    /** Returns the contiguous matches that make up the subsequence, from last to first. */
    private List<Match> findMatches() {
        List<Match> matches = new ArrayList<>();
        int i = first.length - 1;
        int j = second.length - 1;
        while (i >= 0 && j >= 0) {
            int matchLength = 0;
            while (matchLength <= Math.min(i, j) && first[i - matchLength] == second[j - matchLength]) {
                matchLength++;
            }
            if (matchLength > 0) {
                i -= matchLength;
                j -= matchLength;
                matches.add(new Match(i + 1, j + 1, matchLength));
            } else if (prefixLcsLength(i - 1, j) > prefixLcsLength(i, j - 1)) {
                i--;
            } else {
                j--;
            }
        }
        return matches;
    }

    private byte[] buildSubsequence() {
        byte[] sequence = new byte[subsequenceLength()];
        int at = sequence.length;
        for (Match match : findMatches()) {
            at -= match.length();
            System.arraycopy(first, match.firstOffset(), sequence, at, match.length());
        }
        return sequence;
    }

    private Reply matchPositionsReply(long minMatchLength, boolean withLengths) {
        Reply matches = new Reply.ArrayReply(findMatches().stream()
                .filter(match -> match.length() >= minMatchLength)
                .map(match -> match.toReply(withLengths))
                .toList());
        int length = subsequenceLength();
        return out -> {
            out.writeMapHeader(2);
            out.writeUtf8BulkString("matches");
            matches.writeTo(out);
            out.writeUtf8BulkString("len");
            out.writeInteger(length);
        };
    }
}
