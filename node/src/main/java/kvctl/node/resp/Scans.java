package kvctl.node.resp;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Collections;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import kvctl.client.KvClient;
import kvctl.node.loop.RealClock;
import kvctl.node.net.Gateway;
import kvctl.node.resp.command.RedisCommand;
import kvctl.node.resp.command.Reply;
import kvctl.protocol.Limits;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Shards;

/**
 * Implements {@code SCAN}, {@code KEYS} and {@code RANDOMKEY}. Scans go through the shards one at a time, each in key
 * order. A cursor is a number that identifies a position between two keys. The node caches the {@value #MAX_CURSORS}
 * most recently used cursors, shared by all connections.
 */
final class Scans {
    private static final int REMEMBERED = 4096;
    private static final int USUAL_COUNT = 10;
    private static final int CHOICES = 100;

    /**
     * Limit on the pages that one {@code SCAN} call reads. Shards may be empty or have no matching key, and the client
     * should not have to wait until a match is found.
     */
    private static final int PAGES_MAX = 64;

    /**
     * A {@code SCAN} call returns a cursor once its result exceeds this size. It can overshoot by at most one page,
     * about 1 MiB.
     */
    private static final int FOUND_MAX_BYTES = 512 << 10;

    /**
     * Limit on the pages that {@code KEYS} reads, in addition to one per shard. {@code KEYS} has no cursor, so it fails
     * at this limit.
     */
    private static final int WHOLE_PAGES_MAX = 1024;

    private static final int WHOLE_MAX_BYTES = 4 << 20;
    private static final String TOO_MANY = "ERR there are too many keys for one answer: use SCAN, or redis-cli --scan";
    private static final String LONG_PATTERN = "ERR a pattern can have at most " + Glob.MAX_BYTES + " bytes";

    /**
     * Longer patterns get smaller pages: the page size is divided by
     * {@code 1 + patternLength / PATTERN_COST_STEP_BYTES}, because all keys of a page are matched on the event loop
     * without yielding (HAZARDS A3).
     */
    private static final int PATTERN_BYTES = 32;

    private static final byte[] BEGINNING = {};

    private final Gateway node;
    private final Map<Long, Place> places = new LinkedHashMap<>(64, 0.75f, true) {
        private static final long serialVersionUID = 1;

        @Override
        protected boolean removeEldestEntry(Map.Entry<Long, Place> eldest) {
            return size() > REMEMBERED;
        }
    };

    /**
     * The most recently issued cursor. It is seeded from the clock, so that a cursor from before a restart is lower and
     * is never mistaken for a new one.
     */
    private long lastCursor = System.currentTimeMillis() << 10;

    /**
     * The position at which a scan resumes.
     *
     * @param from the first key of the shard that has not been scanned yet
     * @param shards the shards that the scan covers. They stay fixed even if their leaders change, because the client
     *     may already have finished scanning the new leader.
     */
    private record Place(int shardId, byte[] from, BitSet shards) {}

    /** The options and partial result of one {@code SCAN} or {@code KEYS} call. */
    private static final class Search {
        final RespSession caller;
        final long sinceMs = RealClock.nowMs();
        Glob pattern = new Glob(new byte[] {'*'});
        int count = USUAL_COUNT;
        boolean strings = true;

        /** True for {@code KEYS}, which must return all matches in one reply or fail. */
        boolean whole;

        int pages;
        int foundBytes;
        final List<Reply> found = new ArrayList<>();

        Search(RespSession caller) {
            this.caller = caller;
        }
    }

    Scans(Gateway node) {
        this.node = node;
    }

    CompletableFuture<Reply> run(RespSession caller, byte[][] words) {
        Search search = new Search(caller);
        long cursor;
        try {
            cursor = Long.parseUnsignedLong(new String(words[1], ISO_8859_1));
            for (int i = 2; i < words.length; i += 2) {
                if (i + 1 == words.length || !option(search, RedisCommand.upper(words[i]), words[i + 1])) {
                    return failed("ERR syntax error");
                }
            }
        } catch (NumberFormatException e) {
            return failed("ERR invalid cursor or count");
        }
        if (search.pattern.length() > Glob.MAX_BYTES) {
            return failed(LONG_PATTERN);
        }
        Place place = cursor == 0 ? new Place(0, BEGINNING, here(caller)) : places.get(cursor);
        if (place == null) {
            return failed("ERR this cursor is no longer known, or belongs to another node: start again with 0");
        }
        return search.strings ? find(search, place) : CompletableFuture.completedFuture(page(0, List.of()));
    }

    CompletableFuture<Reply> keys(RespSession caller, byte[] pattern) {
        Search search = new Search(caller);
        search.pattern = new Glob(pattern);
        search.count = Integer.MAX_VALUE;
        search.whole = true;
        return search.pattern.length() > Glob.MAX_BYTES
                ? failed(LONG_PATTERN)
                : find(search, new Place(0, BEGINNING, here(caller)));
    }

    /**
     * Executes {@code RANDOMKEY}. Keys can only be read in order, so it chooses among the first keys of a random shard.
     */
    CompletableFuture<Reply> any(RespSession caller) {
        List<Integer> shards = new ArrayList<>(here(caller).stream().boxed().toList());
        Collections.shuffle(shards);
        return any(node.client(caller.channel), shards.iterator());
    }

    private static CompletableFuture<Reply> any(KvClient client, Iterator<Integer> shards) {
        if (!shards.hasNext()) {
            return CompletableFuture.completedFuture(Reply.NIL);
        }
        return client.pageAsync(shards.next(), BEGINNING, BEGINNING, CHOICES).thenCompose(result -> {
            List<Response.Row> rows = ((Response.Page) result.response()).rows();
            return rows.isEmpty()
                    ? any(client, shards)
                    : CompletableFuture.completedFuture(
                            Reply.bulk(rows.get(ThreadLocalRandom.current().nextInt(rows.size()))
                                    .key()));
        });
    }

    private CompletableFuture<Reply> find(Search search, Place place) {
        return goOn(search, place).whenComplete((reply, failure) -> node.queued(-search.foundBytes));
    }

    private static boolean option(Search search, String name, byte[] value) {
        switch (name) {
            case "MATCH" -> search.pattern = new Glob(value);
            case "COUNT" -> search.count = Integer.parseInt(new String(value, ISO_8859_1));
            case "TYPE" -> search.strings = RedisCommand.upper(value).equals("STRING");
            default -> {
                return false;
            }
        }
        return search.count > 0;
    }

    private CompletableFuture<Reply> goOn(Search search, Place place) {
        ShardMap map = node.map();
        int only = Shards.forPrefix(search.pattern.prefix(), map.shardGroups().length);
        int shardId = place.shardId();
        while (shardId < map.shardGroups().length
                && (only >= 0 && only != shardId || !place.shards().get(shardId))) {
            shardId++;
        }
        if (shardId >= map.shardGroups().length) {
            return CompletableFuture.completedFuture(
                    search.whole ? new Reply.All(search.found) : page(0, search.found));
        }
        byte[] from = shardId == place.shardId() ? place.from() : BEGINNING;
        search.pages++;
        if (search.whole) {
            if (node.answersFull()) {
                return CompletableFuture.completedFuture(Reply.FULL);
            }
            if (search.foundBytes > WHOLE_MAX_BYTES || search.pages > WHOLE_PAGES_MAX + map.shardGroups().length) {
                return failed(TOO_MANY);
            }
        } else if (search.foundBytes > (node.answersFull() ? 0 : FOUND_MAX_BYTES)
                || search.count <= 0
                || search.pages > PAGES_MAX
                || RealClock.nowMs() - search.sinceMs
                        > node.topology().service().answerMs() / 2) {
            places.put(++lastCursor, new Place(shardId, from, place.shards()));
            return CompletableFuture.completedFuture(page(lastCursor, search.found));
        }
        Place searched = new Place(shardId, from, place.shards());
        int rows = Limits.MAX_PAGE_ROWS / (1 + search.pattern.length() / PATTERN_BYTES);
        int limit = Math.min(search.count, rows);
        return node.client(search.caller.channel)
                .pageAsync(shardId, search.pattern.prefix(), from, limit)
                .thenCompose(result -> goOn(search, take(search, searched, (Response.Page) result.response())));
    }

    /**
     * Returns the shards whose keys this node lists for the session. Cluster clients query every master, so a master
     * lists the shards that it leads or may soon lead. A replica lists all shards that it stores, as in Redis, so that
     * a client that mistakes it for a master misses nothing.
     *
     * <p>A client with a stale slot map may query only some of the masters, so it gets all shards. A new connection may
     * belong to a client with an older slot map, so until it requests the map it also gets the shards that this node
     * has led since it started.
     */
    BitSet here(RespSession caller) {
        ShardMap map = node.map();
        boolean all = ClusterCommands.isProxy(node) || ClusterCommands.isBehind(node, caller);
        int nodeId = node.node().id();
        boolean replica = ClusterCommands.master(node) != 0;
        BitSet here = new BitSet();
        for (int shardId = 0; shardId < map.shardGroups().length; shardId++) {
            ShardMap.Group group = map.owner(shardId);
            boolean has = group != null && group.nodeIds().contains(nodeId);
            boolean leads = has && (group.leaderId() == 0 || group.leaderId() == nodeId);
            boolean led = has && !caller.hasAsked && node.hasLed(group.groupId());
            here.set(shardId, all || leads || led || has && replica);
        }
        return here;
    }

    private Place take(Search search, Place searched, Response.Page page) {
        byte[] last = null;
        int bytes = 0;
        for (Response.Row row : page.rows()) {
            last = row.key();
            if (search.pattern.matches(last)) {
                search.found.add(Reply.bulk(last));
                bytes += RespReader.OVERHEAD_BYTES + last.length;
            }
        }
        search.foundBytes += bytes;
        // Until the reply is sent, the matched keys count against the memory budget for unread responses (HAZARDS A1).
        node.queued(bytes);
        search.count -= page.rows().size();
        return page.more()
                ? new Place(searched.shardId(), behind(last), searched.shards())
                : new Place(searched.shardId() + 1, BEGINNING, searched.shards());
    }

    /** Returns the smallest key that sorts after the given key, which is that key with a zero byte appended. */
    static byte[] behind(byte[] key) {
        return Arrays.copyOf(key, key.length + 1);
    }

    private static Reply page(long cursor, List<Reply> keys) {
        return new Reply.All(List.of(Reply.text(Long.toString(cursor)), new Reply.All(keys)));
    }

    private static CompletableFuture<Reply> failed(String message) {
        return CompletableFuture.completedFuture(Reply.error(message));
    }
}
