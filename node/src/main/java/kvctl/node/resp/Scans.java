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
 * {@code SCAN} and {@code KEYS}: one shard after the other, in key order. A cursor is a number that stands for a place between two keys; the
 * node remembers the latest {@value #REMEMBERED}, for all connections.
 */
final class Scans {
    private static final int REMEMBERED = 4096;
    private static final int USUAL_COUNT = 10;
    private static final int CHOICES = 100;

    /** Shards may be empty, or have no key that matches: a client should not wait until one is found. */
    private static final int PAGES_MAX = 64;

    /** With so much a call ends, and the next one goes on there: it finds a page more at most, some 1 MiB. */
    private static final int FOUND_MAX_BYTES = 512 << 10;

    /** The same for {@code KEYS}, which has no next one; besides one for each shard. */
    private static final int WHOLE_PAGES_MAX = 1024;

    private static final int WHOLE_MAX_BYTES = 4 << 20;
    private static final String TOO_MANY = "ERR there are too many keys for one answer: use SCAN, or redis-cli --scan";
    private static final String LONG_PATTERN = "ERR a pattern can have at most " + Glob.MAX_BYTES + " bytes";

    /** The keys of a page are compared in one go on the event loop: with longer patterns there are fewer (HAZARDS A3). */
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

    /** Those of an earlier start of the node are lower, so that none of them means another place now. */
    private long lastCursor = System.currentTimeMillis() << 10;

    /**
     * @param from first key of the shard that is still to come
     * @param shards that are told, whichever node leads them by now: another node may have told all that it had before
     */
    private record Place(int shardId, byte[] from, BitSet shards) {}

    /** One call. */
    private static final class Search {
        final RespSession caller;
        final long sinceMs = RealClock.nowMs();
        Glob pattern = new Glob(new byte[] {'*'});
        int count = USUAL_COUNT;
        boolean strings = true;

        /** All that is found goes into one answer, or none. */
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

    /** {@code RANDOMKEY}. Keys can only be read in order, so it chooses among the first ones of a shard. */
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
        int only = Shards.ofPrefix(search.pattern.prefix(), map.shardGroups().length);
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
        int rows = Limits.PAGE_ROWS_MAX / (1 + search.pattern.length() / PATTERN_BYTES);
        int limit = Math.min(search.count, rows);
        return node.client(search.caller.channel)
                .pageAsync(shardId, search.pattern.prefix(), from, limit)
                .thenCompose(result -> goOn(search, take(search, searched, (Response.Page) result.response())));
    }

    /**
     * Clients of a cluster ask all its masters, so each tells what it leads, or may lead soon. A replica tells all that it has,
     * as those of Redis do: a client that takes it for a master still misses nothing. A client that may not know all leaders
     * may ask any of them only, so it is told everything; and one that connects now may know those of a time before, so it is
     * told what this node has led since it started, too.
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
        node.queued(bytes); // Until they are answered they count as answers that wait to be read (HAZARDS A1).
        search.count -= page.rows().size();
        return page.more()
                ? new Place(searched.shardId(), behind(last), searched.shards())
                : new Place(searched.shardId() + 1, BEGINNING, searched.shards());
    }

    /** The least key behind another one is the same with a zero byte. */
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
