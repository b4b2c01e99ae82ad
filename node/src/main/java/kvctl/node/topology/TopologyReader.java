package kvctl.node.topology;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import kvctl.node.topology.Program.Protocol;
import kvctl.node.topology.Topology.Group;
import kvctl.node.topology.Topology.Node;
import kvctl.node.topology.Topology.RedisRoute;
import kvctl.node.topology.Topology.Service;
import kvctl.node.topology.Topology.Settings;
import kvctl.node.topology.Topology.StorageKind;
import kvctl.node.topology.TopologyException.Problem;
import kvctl.node.topology.TopologyTree.Field;
import kvctl.node.topology.TopologyTree.Item;
import kvctl.node.topology.TopologyTree.Mapping;
import kvctl.node.topology.TopologyTree.Place;
import kvctl.node.topology.TopologyTree.Scalar;
import kvctl.node.topology.TopologyTree.Sequence;
import kvctl.protocol.Ack;
import kvctl.protocol.Freshness;
import kvctl.text.Confusables;

/** Parses and validates one YAML topology. It continues after an error, so that a single run reports all problems. */
final class TopologyReader {
    private static final String[] TOP = {
        "cluster",
        "shards",
        "base_port",
        "nodes",
        "controller",
        "groups",
        "node",
        "read",
        "ack",
        "storage",
        "redis",
        "answer_within",
        "tls",
        "tokens",
        "names",
        "program"
    };
    private static final List<String> BESIDE_PROGRAM = List.of("cluster", "base_port", "nodes", "program");
    private static final String[] SETTINGS = {"heap", "snapshot", "heartbeat", "election", "faults"};
    private static final String[] NODE = {
        "host", "port", "heap", "snapshot", "heartbeat", "election", "faults", "added", "removed"
    };
    private static final String FENCE = "```";
    private static final Pattern QUOTED = Pattern.compile("\"[^\"]*\"|'[^']*'");
    private static final Pattern NUMBER = Pattern.compile("^\\s*([0-9]{1,9})([.:|)]|\\s|$)");
    private static final long MIN_HEAP_BYTES = 32L << 20;
    private static final long MAX_HEAP_BYTES = 1L << 40;

    private final String fileName;
    private final String[] lines;
    private final List<Problem> problems = new ArrayList<>();

    /** The id of every node that the file declares, by name, including nodes with invalid settings. */
    private final Map<String, Integer> nodeIds = new LinkedHashMap<>();

    /** Maps each name that an added node has reused to the current name of the removed node that originally had it. */
    private final Map<String, String> reused = new LinkedHashMap<>();

    TopologyReader(String fileName, String yaml) {
        this.fileName = fileName;
        this.lines = yaml.split("\r\n|\r|\n", -1);
    }

    Topology read() {
        Map<String, Field> top = fields(tree(), "a topology", TOP);
        String cluster =
                top.containsKey("cluster") ? value(top, "cluster", "", TopologyValues::name) : missing("cluster", "");
        if (top.containsKey("program")) {
            return ofProgram(cluster, top);
        }
        int shards = value(
                top,
                "shards",
                Topology.DEFAULT_SHARDS,
                text -> TopologyValues.wholeNumber(text, Topology.MIN_SHARDS, Topology.MAX_SHARDS));
        Map<String, Field> all = section(top, "node", "'node'", SETTINGS);
        List<Node> nodes = nodes(top, settings(all, Settings.DEFAULT), !all.containsKey("faults"), NODE);
        nodes.forEach(node -> findReuse(node, nodes));
        List<Integer> controller = top.containsKey("controller")
                ? replicas(top.get("controller"), "'controller'")
                : Topology.firstNodes(nodes.size());
        List<Group> groups = groups(top);
        Service service = service(top);
        if (!problems.isEmpty()) {
            throw failed();
        }
        return new Topology(cluster, shards, nodes, controller, groups, service);
    }

    private Topology ofProgram(String cluster, Map<String, Field> top) {
        for (Field field : top.values()) {
            if (List.of(TOP).contains(field.name()) && !BESIDE_PROGRAM.contains(field.name())) {
                problem(field.at(), "'" + field.name() + "' is a setting of kvctl's own store, not of a program.");
            }
        }
        List<Node> nodes = nodes(top, Settings.DEFAULT, true, "port");
        Program program = program(top);
        if (!problems.isEmpty()) {
            throw failed();
        }
        return new Topology(cluster, 1, nodes, List.of(), List.of(), Service.DEFAULT).running(program);
    }

    private Program program(Map<String, Field> top) {
        Field field = top.get("program");
        Map<String, Field> own = field.value() instanceof Scalar
                ? Map.of("run", field)
                : fields(field.value(), "'program'", "run", "folder", "speaks", "start_within", "get", "put", "delete");
        String command = value(own, "run", "", Function.identity());
        int problemsBefore = problems.size();
        Program program = new Program(
                command,
                value(own, "folder", "", Function.identity()),
                value(own, "speaks", Protocol.MAELSTROM, Protocol::of),
                value(
                        own,
                        "start_within",
                        Program.START_MS,
                        text -> TopologyValues.durationMs(text, 100, Program.START_MAX_MS)),
                new HttpPaths(
                        path(own, "get", HttpPaths.DEFAULT.get()),
                        path(own, "put", HttpPaths.DEFAULT.put()),
                        path(own, "delete", HttpPaths.DEFAULT.delete())));
        String misfit = program.misfit("speaks: ");
        if (command.isBlank()) {
            problem(field.at(), "'program' needs its command, such as 'run: ./my-raft'.");
        } else if (problems.size() == problemsBefore && misfit != null) {
            problem(own.get("run").value().at(), misfit);
        } else if (problems.size() == problemsBefore && program.speaks() != Protocol.HTTP) {
            Stream.of("get", "put", "delete")
                    .filter(own::containsKey)
                    .forEach(name -> problem(own.get(name).at(), "'" + name + "' needs 'speaks: http'."));
        }
        return program;
    }

    private String path(Map<String, Field> fields, String name, String usual) {
        return value(fields, name, usual, text -> HttpPaths.checked(text, usual));
    }

    private Service service(Map<String, Field> top) {
        Service otherwise = Service.DEFAULT;
        return new Service(
                value(top, "read", otherwise.read(), text -> TopologyValues.oneOf(text, Freshness.Level.values())),
                value(top, "ack", otherwise.ack(), text -> TopologyValues.oneOf(text, Ack.values())),
                value(top, "storage", otherwise.storage(), text -> TopologyValues.oneOf(text, StorageKind.values())),
                value(top, "redis", otherwise.redis(), text -> TopologyValues.oneOf(text, RedisRoute.values())),
                value(top, "answer_within", otherwise.answerMs(), t -> TopologyValues.durationMs(t, 100, 600_000)),
                value(top, "tls", otherwise.tls(), Function.identity()),
                value(top, "tokens", otherwise.tokens(), Function.identity()),
                top.containsKey("names") ? hostNames(top.get("names")) : otherwise.names(),
                null);
    }

    private List<String> hostNames(Field field) {
        List<String> names = new ArrayList<>();
        for (Item item : field.value() instanceof Sequence sequence ? sequence.items() : List.of(field.value())) {
            if (item instanceof Scalar scalar
                    && scalar.text() != null
                    && scalar.text().matches("[A-Za-z0-9._-]{1,253}")) {
                names.add(scalar.text().toLowerCase(Locale.ROOT));
            } else {
                problem(item.at(), "'names' must be a list of host names without ports, such as [kv.example.org].");
            }
        }
        return names;
    }

    private Mapping tree() {
        try {
            Item root = TopologyTree.read(
                    Arrays.stream(lines).map(TopologyReader::plain).collect(Collectors.joining("\n")));
            if (root instanceof Mapping mapping) {
                return mapping;
            }
            Place at = root == null ? new Place(1, 1) : root.at();
            if (!findsOddCharacter(lines.length)) {
                problem(at, "a topology begins with fields such as 'cluster: demo', 'nodes:' and 'groups:'.");
            }
        } catch (TopologyTree.SyntaxException e) {
            if (!findsOddCharacter(e.at().line())) {
                problem(e.at(), "this is not valid YAML: " + firstLine(e.getMessage()) + ".");
            }
        }
        throw failed();
    }

    /**
     * Builds the exception for the collected problems. If the text was pasted with line numbers or email quote markers,
     * only that is reported, because it makes every line an error.
     */
    private TopologyException failed() {
        List<Integer> written = new ArrayList<>();
        for (int i = 0; i < lines.length; i++) {
            if (!lines[i].isBlank() && !lines[i].startsWith(FENCE)) {
                written.add(i);
            }
        }
        int first = written.isEmpty() ? 0 : written.get(0);
        String along = lines[first].stripLeading().startsWith(">")
                ? "each line begins with '>', as in a quoted mail: remove the '>'."
                : areNumbered(written) ? "each line begins with its number: remove the numbers." : null;
        if (along != null) {
            int column = lines[first].length() - lines[first].stripLeading().length() + 1;
            return new TopologyException(List.of(new Problem(fileName, first + 1, column, along, lines[first])));
        }
        problems.sort(Comparator.comparingInt(Problem::line).thenComparingInt(Problem::column));
        return new TopologyException(
                problems.stream().distinct().toList()); // A problem inside a YAML anchor is found again at each alias.
    }

    private boolean areNumbered(List<Integer> written) {
        long before = -1;
        for (int i : written) {
            Matcher number = NUMBER.matcher(lines[i]);
            if (!number.find() || before >= 0 && Long.parseLong(number.group(1)) <= before) {
                return false;
            }
            before = Long.parseLong(number.group(1));
        }
        return written.size() > 1;
    }

    /**
     * Normalizes a line that looks like valid YAML so that SnakeYAML accepts it. Unicode spaces and tabs that are not
     * indentation become plain spaces, and Markdown code fences are removed.
     */
    private static String plain(String line) {
        if (line.startsWith(FENCE)) {
            return "";
        }
        String said = line.stripLeading();
        int indent = said.isEmpty() || said.startsWith("#") ? 0 : line.length() - said.length();
        char[] plain = line.toCharArray();
        for (int i = 0; i < plain.length; i++) {
            boolean isBlank = plain[i] == '\t' ? i >= indent : Character.isSpaceChar(plain[i]);
            plain[i] = isBlank ? ' ' : plain[i];
        }
        return new String(plain);
    }

    /**
     * Reports the first Unicode lookalike of a colon, quote or bracket up to {@code lastLine}, and returns true if
     * there is one. The YAML parser reads past such a character and reports a misleading error further on.
     */
    private boolean findsOddCharacter(int lastLine) {
        for (int i = 0; i < Math.min(lastLine, lines.length); i++) {
            String bare = QUOTED.matcher(withoutComment(plain(lines[i])))
                    .replaceAll(text -> "x".repeat(text.group().length()));
            int odd = Confusables.indexOfConfusable(bare);
            if (odd >= 0) {
                String advice = Confusables.formatAdvice(bare.charAt(odd)) + ".";
                problems.add(new Problem(fileName, i + 1, odd + 1, advice, lines[i]));
                return true;
            }
        }
        return false;
    }

    /**
     * Parses the {@code nodes} section.
     *
     * @param faultsOnLoopback whether nodes on a loopback address have fault injection enabled unless their own entry
     *     disables it
     * @param allowed the fields that a node may have
     */
    private List<Node> nodes(Map<String, Field> top, Settings settings, boolean faultsAtHome, String... known) {
        int basePort = value(top, "base_port", Topology.DEFAULT_BASE_PORT, TopologyReader::port);
        List<Node> nodes = new ArrayList<>();
        Map<String, String> ports = new LinkedHashMap<>();
        Map<String, String> lowerCase = new LinkedHashMap<>();
        for (Field field : named(top, "nodes", Topology.MAX_NODES)) {
            int id = nodeIds.size() + 1;
            String name = field.name();
            nodeIds.put(name, id);
            String twin = lowerCase.putIfAbsent(name.toLowerCase(Locale.ROOT), name);
            if (twin != null) {
                problem(
                        field.at(),
                        "the names '" + name + "' and '" + twin
                                + "' differ only in upper and lower case; some machines can't tell their folders apart.");
            }
            Map<String, Field> own = field.value() instanceof Scalar s && s.text() == null
                    ? Map.of()
                    : fields(field.value(), "node '" + name + "'", known);
            String host = value(own, "host", Topology.DEFAULT_HOST, TopologyValues::host);
            int port = value(own, "port", Math.min(basePort + id - 1, 65535), TopologyReader::port);
            String address =
                    (host.equals("localhost") ? Topology.DEFAULT_HOST : host.toLowerCase(Locale.ROOT)) + ":" + port;
            boolean removed = value(own, "removed", false, TopologyValues::yesOrNo);
            String taken = removed ? null : ports.putIfAbsent(address, name);
            if (taken != null) {
                Place at = own.containsKey("port") ? own.get("port").value().at() : field.at();
                problem(
                        at,
                        "port " + port + " of node '" + name + "' is already used by node '" + taken + "' on " + host
                                + ".");
            }
            Settings usual = faultsAtHome && isLoopback(host) ? settings.withFaults() : settings;
            boolean added = value(own, "added", false, TopologyValues::yesOrNo);
            nodes.add(new Node(id, name, host, port, settings(own, usual), added, removed));
        }
        return nodes;
    }

    /**
     * Records whether an added node has reused the name of this removed node. Groups list their original members, so
     * there the name must refer to the removed node. Loopback nodes are exempt, because their file may instead describe
     * the desired state of a running cluster ({@code cluster up --apply}).
     */
    private void findReuse(Node removed, List<Node> nodes) {
        for (Node node : nodes) {
            boolean isNext = node.added() && node.name().equals(removed.firstName());
            if (removed.removed() && !removed.added() && isNext && !isLoopback(node.host())) {
                reused.put(node.name(), removed.name());
            }
        }
    }

    /**
     * Returns true if the host is a loopback name or address. The host is not resolved, so that a file has the same
     * meaning on every machine.
     */
    static boolean isLoopback(String host) {
        return host.equalsIgnoreCase("localhost") || host.matches("127(\\.[0-9]+){3}|::1");
    }

    private static int port(String text) {
        return TopologyValues.wholeNumber(text, 1, 65535);
    }

    /** Parses the node settings in {@code entries}, and takes the missing ones from {@code defaults}. */
    private Settings settings(Map<String, Field> own, Settings otherwise) {
        Map<String, Field> snapshot = section(own, "snapshot", "'snapshot'", "entries", "bytes");
        Settings settings = new Settings(
                value(own, "heap", otherwise.heapBytes(), t -> TopologyValues.bytes(t, MIN_HEAP_BYTES, MAX_HEAP_BYTES)),
                value(snapshot, "entries", otherwise.snapshotEntries(), t ->
                        (long) TopologyValues.wholeNumber(t, 1, 1_000_000_000)),
                value(snapshot, "bytes", otherwise.snapshotBytes(), t -> TopologyValues.bytes(t, 1 << 10, 1L << 32)),
                value(own, "heartbeat", otherwise.heartbeatMs(), t -> TopologyValues.durationMs(t, 1, 10_000)),
                value(own, "election", otherwise.electionMs(), t -> TopologyValues.durationMs(t, 10, 60_000)),
                value(own, "faults", otherwise.faults(), TopologyValues::yesOrNo));
        Field timing = own.getOrDefault("election", own.get("heartbeat"));
        if (timing != null && settings.electionMs() < 2 * settings.heartbeatMs()) {
            problem(
                    timing.value().at(),
                    "'election' (" + settings.electionMs() + "ms) must be at least twice 'heartbeat' ("
                            + settings.heartbeatMs() + "ms), otherwise one late heartbeat replaces the leader.");
        }
        return settings;
    }

    private List<Group> groups(Map<String, Field> top) {
        List<Group> groups = new ArrayList<>();
        for (Field field : named(top, "groups", Topology.MAX_GROUPS)) {
            if (field.name().equals(Topology.CONTROLLER)) {
                problem(
                        field.at(),
                        "'controller' is the name of the group that keeps the configurations; choose another name.");
            }
            groups.add(new Group(groups.size() + 1, field.name(), replicas(field, "group '" + field.name() + "'")));
        }
        return groups;
    }

    /** Parses a list of node names and returns their ids. */
    private List<Integer> replicas(Field field, String where) {
        List<Integer> ids = new ArrayList<>();
        if (!(field.value() instanceof Sequence sequence)) {
            problem(
                    placeOf(field),
                    where + " must be a list of nodes, such as [" + String.join(", ", nodeIds.keySet()) + "].");
            return ids;
        }
        if (sequence.items().isEmpty()) {
            problem(field.at(), where + " is empty; name at least one node.");
        }
        if (sequence.items().size() > Topology.MAX_REPLICAS) {
            problem(
                    field.at(),
                    where + " has " + sequence.items().size() + " replicas; at most " + Topology.MAX_REPLICAS
                            + " are allowed.");
        }
        for (Item item : sequence.items()) {
            String name = item instanceof Scalar scalar ? scalar.text() : null;
            Integer id = name == null ? null : nodeIds.get(name);
            if (name == null) {
                problem(item.at(), where + " must be a list of node names.");
            } else if (id == null) {
                problem(
                        item.at(),
                        "unknown node '" + name + "' in " + where + "." + didYouMean(name, nodeIds.keySet()));
            } else if (ids.contains(id)) {
                problem(item.at(), "node '" + name + "' is listed twice in " + where + ".");
            } else if (reused.containsKey(name)) {
                problem(
                        item.at(),
                        "node '" + name + "' was added later, but " + where + " lists the original nodes: write '"
                                + reused.get(name) + "', the node that had this name then.");
            } else {
                ids.add(id);
            }
        }
        return ids;
    }

    /**
     * Returns the entries of a required mapping whose keys are chosen by the user, that is, {@code nodes} or
     * {@code groups}.
     */
    private Collection<Field> named(Map<String, Field> top, String name, int most) {
        Field field = top.get(name);
        if (field == null) {
            return missing(name, List.of());
        }
        if (!(field.value() instanceof Mapping mapping)) {
            problem(
                    field.value().at(),
                    "'" + name + "' must have names with settings, such as '" + name + ": { a: ... }'.");
            return List.of();
        }
        if (mapping.fields().isEmpty() || mapping.fields().size() > most) {
            problem(
                    field.at(),
                    "'" + name + "' has " + mapping.fields().size() + " entries; 1 to " + most + " are allowed.");
        }
        Collection<Field> fields = unique(mapping).values();
        for (Field each : fields) {
            if (!TopologyValues.NAME.matcher(each.name()).matches()) {
                problem(each.at(), "'" + each.name() + "' is not a valid name: " + TopologyValues.NAME_RULE + ".");
            }
        }
        return fields;
    }

    private Map<String, Field> section(Map<String, Field> from, String name, String where, String... known) {
        Field field = from.get(name);
        return field == null ? Map.of() : fields(field.value(), where, known);
    }

    /**
     * Returns the fields of a mapping with a fixed set of keys, and reports unknown keys. A field without a value is
     * treated as absent.
     */
    private Map<String, Field> fields(Item item, String where, String... known) {
        if (!(item instanceof Mapping mapping)) {
            problem(item.at(), where + " must have fields: " + String.join(", ", known) + ".");
            return Map.of();
        }
        Map<String, Field> fields = unique(mapping);
        List<String> names = List.of(known);
        for (Field field : List.copyOf(fields.values())) {
            if (!names.contains(field.name())) {
                String letters = field.name().replaceAll("[^a-z_]", "");
                if (names.contains(letters)) {
                    fields.putIfAbsent(letters, field); // Avoid also reporting the misspelled field as missing.
                }
                String hint = didYouMean(field.name(), names);
                if (known == TOP && field.isAnchored() && hint.isEmpty()) {
                    continue; // The field only defines an anchor for aliases to refer to.
                }
                problem(
                        field.at(),
                        "unknown field '" + field.name() + "'."
                                + (hint.isEmpty() ? " Fields allowed here: " + String.join(", ", known) + "." : hint));
            }
        }
        fields.values().removeIf(field -> field.value() instanceof Scalar scalar && scalar.text() == null);
        return fields;
    }

    private Map<String, Field> unique(Mapping mapping) {
        Map<String, Field> fields = new LinkedHashMap<>();
        for (Field field : mapping.fields()) {
            Field first = fields.putIfAbsent(field.name(), field);
            if (first != null) {
                problem(
                        field.at(),
                        "duplicate field '" + field.name() + "', first in line "
                                + first.at().line() + ".");
            }
        }
        return fields;
    }

    private <T> T value(Map<String, Field> fields, String name, T otherwise, Function<String, T> parse) {
        Field field = fields.get(name);
        if (field == null) {
            return otherwise;
        }
        if (!(field.value() instanceof Scalar scalar)) {
            problem(field.value().at(), "'" + name + "' must be a single value.");
            return otherwise;
        }
        try {
            return parse.apply(scalar.text());
        } catch (IllegalArgumentException e) {
            problem(scalar.at(), "'" + name + "' " + e.getMessage());
            return otherwise;
        }
    }

    private <T> T missing(String name, T otherwise) {
        problem(new Place(1, 1), "missing field '" + name + "'.");
        return otherwise;
    }

    /** Returns the position of a field's value, or of the field itself if the value is empty. */
    private static Place placeOf(Field field) {
        return field.value() instanceof Scalar scalar && scalar.text() == null
                ? field.at()
                : field.value().at();
    }

    private void problem(Place at, String message) {
        String source = at.line() >= 1 && at.line() <= lines.length ? lines[at.line() - 1] : "";
        // All YAML syntax and valid names are ASCII, so other characters are a likely cause.
        String odd = Confusables.describeFirstNonAscii(withoutComment(source));
        String why = odd == null ? message : message + " The line has " + odd + " in it.";
        problems.add(new Problem(fileName, Math.max(1, at.line()), Math.max(1, at.column()), why, source));
    }

    private static String withoutComment(String line) {
        return line.replaceFirst("(^|\\s)#.*", "");
    }

    private static String firstLine(String text) {
        return text.lines().findFirst().orElse("unreadable");
    }

    /** Returns {@code " Did you mean 'x'?"} for the closest candidate, or an empty string if none is close. */
    static String didYouMean(String name, Collection<String> candidates) {
        String nearest = null;
        int best = Math.max(1, name.length() / 3) + 1;
        for (String candidate : candidates) {
            int distance = distance(name.toLowerCase(Locale.ROOT), candidate.toLowerCase(Locale.ROOT));
            if (distance < best) {
                best = distance;
                nearest = candidate;
            }
        }
        return nearest == null ? "" : " Did you mean '" + nearest + "'?";
    }

    /**
     * Returns the edit distance: the minimum number of insertions, deletions, substitutions and swaps of adjacent
     * characters.
     */
    private static int distance(String a, String b) {
        int[][] d = new int[a.length() + 1][b.length() + 1];
        for (int i = 0; i <= a.length(); i++) {
            for (int j = 0; j <= b.length(); j++) {
                if (i == 0 || j == 0) {
                    d[i][j] = i + j;
                    continue;
                }
                int change = a.charAt(i - 1) == b.charAt(j - 1) ? 0 : 1;
                d[i][j] = Math.min(Math.min(d[i - 1][j], d[i][j - 1]) + 1, d[i - 1][j - 1] + change);
                if (i > 1 && j > 1 && a.charAt(i - 1) == b.charAt(j - 2) && a.charAt(i - 2) == b.charAt(j - 1)) {
                    d[i][j] = Math.min(d[i][j], d[i - 2][j - 2] + 1);
                }
            }
        }
        return d[a.length()][b.length()];
    }
}
