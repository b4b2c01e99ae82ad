package kvctl.cli.command.fault;

import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.SplittableRandom;
import kvctl.cli.core.options.NodeSelector;
import kvctl.text.UserException;

/**
 * Resolves link expressions and partition shapes to sets of directed network links. {@code A>B} is the link from A to
 * B, and {@code A-B} is both directions. A and B are comma-separated lists of nodes in the syntax of
 * {@link NodeSelector}. A node has no link to itself.
 */
final class Links {
    private static final String QUOTE = "a link is 'A>B' (one way) or A-B (both ways); in a shell it needs the quotes";

    private final List<String> nodes;
    private final NodeSelector selector;

    /** A directed link between two nodes, identified by their names. */
    record Link(String from, String to) {}

    /**
     * Creates a selector for the links of one cluster.
     *
     * @param nodes the names of all nodes
     */
    Links(List<String> nodes, NodeSelector selector) {
        this.nodes = nodes;
        this.selector = selector;
    }

    /**
     * Parses link expressions such as {@code n1>n2,n3} or {@code leader:g1-all}. The expression {@code all} on its own
     * selects every link.
     *
     * @throws UserException if an argument is not a valid link expression
     */
    Set<Link> of(List<String> words) {
        Set<Link> links = new LinkedHashSet<>();
        for (String word : words) {
            if (word.equals("all")) {
                links.addAll(between(nodes, nodes));
            } else if (word.indexOf('>') >= 0) {
                int at = word.indexOf('>');
                links.addAll(between(side(word.substring(0, at)), side(word.substring(at + 1))));
            } else {
                int at = hyphen(word);
                List<String> left = side(word.substring(0, at));
                List<String> right = side(word.substring(at + 1));
                links.addAll(between(left, right));
                links.addAll(between(right, left));
            }
        }
        if (links.isEmpty()) {
            throw UserException.usage("'" + String.join(" ", words) + "' is not a link between two nodes.", QUOTE);
        }
        return links;
    }

    /** Resolves one side of a link or partition, a list separated by commas or spaces, to node names. */
    List<String> side(String words) {
        if (NodeSelector.items(words).isEmpty()) {
            throw UserException.usage("A node is missing.", QUOTE);
        }
        return selector.select(List.of(words));
    }

    /**
     * Returns the index of the hyphen that separates the two sides of a link. Node names may contain hyphens too, so
     * the separator is the only hyphen with valid nodes on both sides.
     */
    private int hyphen(String word) {
        List<Integer> found = new ArrayList<>();
        for (int at = word.indexOf('-'); at >= 0; at = word.indexOf('-', at + 1)) {
            if (isSide(word.substring(0, at)) && isSide(word.substring(at + 1))) {
                found.add(at);
            }
        }
        if (found.size() == 1) {
            return found.get(0);
        }
        throw UserException.usage(
                found.isEmpty() ? "'" + word + "' is not a link." : "'" + word + "' can be read in more than one way.",
                QUOTE);
    }

    private boolean isSide(String words) {
        List<String> each = NodeSelector.items(words);
        return !each.isEmpty()
                && each.stream()
                        .allMatch(word -> nodes.contains(word)
                                || word.equals("all")
                                || word.equals("random")
                                || NodeSelector.isRole(word));
    }

    private static Set<Link> between(List<String> from, List<String> to) {
        Set<Link> links = new LinkedHashSet<>();
        for (String a : from) {
            for (String b : to) {
                if (!a.equals(b)) {
                    links.add(new Link(a, b));
                }
            }
        }
        return links;
    }

    /** Formats the links as compact expressions in the syntax that {@link #parse} accepts. */
    String text(Set<Link> links) {
        if (links.containsAll(between(nodes, nodes))) {
            return "all";
        }
        boolean hyphens = nodes.stream().anyMatch(node -> node.indexOf('-') >= 0);
        Set<Link> left = new LinkedHashSet<>(links);
        Map<String, List<String>> bothWays = new LinkedHashMap<>();
        for (Link link : hyphens ? Set.<Link>of() : links) {
            Link back = new Link(link.to(), link.from());
            if (left.contains(link) && left.contains(back)) {
                left.removeAll(Set.of(link, back));
                bothWays.computeIfAbsent(link.from(), from -> new ArrayList<>()).add(link.to());
            }
        }
        Map<String, List<String>> oneWay = new LinkedHashMap<>();
        left.forEach(link ->
                oneWay.computeIfAbsent(link.from(), from -> new ArrayList<>()).add(link.to()));
        List<String> words = new ArrayList<>();
        words.addAll(words(bothWays, "-", ""));
        words.addAll(words(oneWay, ">", "'"));
        return String.join(" ", words);
    }

    /** Formats one link expression for each set of source nodes that have the same targets. */
    private static List<String> words(Map<String, List<String>> targets, String sign, String quote) {
        Map<String, List<String>> sources = new LinkedHashMap<>();
        targets.forEach((from, to) -> sources.computeIfAbsent(String.join(",", to), all -> new ArrayList<>())
                .add(from));
        List<String> words = new ArrayList<>();
        sources.forEach((to, from) -> words.add(quote + String.join(",", from) + sign + to + quote));
        return words;
    }

    // --- partitions ---

    /**
     * Returns the links to cut so that no side of a partition can reach another. Nodes that are not listed form one
     * additional side.
     *
     * @param oneWay whether to cut only the links leaving the first side
     */
    Set<Link> apart(List<List<String>> sides, boolean oneWay) {
        List<List<String>> all = new ArrayList<>(sides);
        List<String> rest = new ArrayList<>(nodes);
        sides.forEach(rest::removeAll);
        if (!rest.isEmpty()) {
            all.add(rest);
        }
        Set<Link> links = new LinkedHashSet<>();
        for (List<String> from : oneWay ? all.subList(0, 1) : all) {
            for (List<String> to : all) {
                if (from != to) {
                    if (!Collections.disjoint(from, to)) {
                        throw UserException.usage(
                                "A node is on two sides of the partition.", "kvctl partition 'n1,n2 | n3'");
                    }
                    links.addAll(between(from, to));
                }
            }
        }
        if (links.isEmpty()) {
            throw UserException.usage(
                    "All nodes are on the same side of the partition.", "kvctl partition 'n1,n2 | n3'");
        }
        return links;
    }

    /** Splits the nodes randomly into two halves. With an odd number of nodes, the second half is the majority. */
    List<List<String>> halves(long seed) {
        List<String> drawn = shuffled(seed);
        int half = drawn.size() / 2;
        return List.of(drawn.subList(0, half), drawn.subList(half, drawn.size()));
    }

    /**
     * Returns the links to cut for a random bridge partition, in which two halves can reach each other only through one
     * node.
     */
    Set<Link> bridge(long seed) {
        List<String> drawn = shuffled(seed);
        int half = (drawn.size() - 1) / 2;
        List<String> left = drawn.subList(0, half);
        List<String> right = drawn.subList(half, drawn.size() - 1);
        Set<Link> links = between(left, right);
        links.addAll(between(right, left));
        if (links.isEmpty()) {
            throw UserException.usage("A bridge needs at least 3 nodes.", null);
        }
        return links;
    }

    /**
     * Returns the links to cut for a ring partition. The nodes are arranged in a ring in random order and reach only
     * their nearest neighbors, so that each node sees a majority but no two see the same one.
     */
    Set<Link> ring(long seed) {
        List<String> drawn = shuffled(seed);
        int size = drawn.size();
        int reach = (size / 2 + 1) / 2; // Number of reachable neighbors in each direction.
        Set<Link> links = new LinkedHashSet<>();
        for (int a = 0; a < size; a++) {
            for (int b = 0; b < size; b++) {
                int apart = Math.min(Math.floorMod(a - b, size), Math.floorMod(b - a, size));
                if (apart > reach) {
                    links.add(new Link(drawn.get(a), drawn.get(b)));
                }
            }
        }
        if (links.isEmpty()) {
            throw UserException.usage("A ring needs at least 4 nodes.", null);
        }
        return links;
    }

    private List<String> shuffled(long seed) {
        List<String> drawn = new ArrayList<>(nodes);
        Collections.shuffle(drawn, new Random(new SplittableRandom(seed).nextLong()));
        return drawn;
    }
}
