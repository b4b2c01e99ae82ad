package kvctl.node.topology;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.yaml.snakeyaml.LoaderOptions;
import org.yaml.snakeyaml.composer.Composer;
import org.yaml.snakeyaml.error.Mark;
import org.yaml.snakeyaml.error.MarkedYAMLException;
import org.yaml.snakeyaml.error.YAMLException;
import org.yaml.snakeyaml.nodes.MappingNode;
import org.yaml.snakeyaml.nodes.Node;
import org.yaml.snakeyaml.nodes.NodeTuple;
import org.yaml.snakeyaml.nodes.ScalarNode;
import org.yaml.snakeyaml.nodes.SequenceNode;
import org.yaml.snakeyaml.nodes.Tag;
import org.yaml.snakeyaml.parser.ParserImpl;
import org.yaml.snakeyaml.reader.ReaderException;
import org.yaml.snakeyaml.reader.StreamReader;
import org.yaml.snakeyaml.resolver.Resolver;

/**
 * Parses YAML into a tree whose items know their line and column. Scalars stay text, because their position decides their type.
 * SnakeYAML's composer resolves anchors and aliases. Merge keys are expanded here, since the composer puts no limit on their size.
 */
final class TopologyTree {
    private static final int MAX_DEPTH = 50;
    private static final String TOO_DEEP = "this is nested too deeply";

    /** Limit on the values in the tree, with aliases expanded. Without it a small file could exhaust the memory. */
    private static final int MAX_VALUES = 50_000;

    sealed interface Item {
        Place at();
    }

    /** A position in the YAML text. Line and column both start at 1. */
    record Place(int line, int column) {}

    /** A YAML scalar. {@code text} is null for an empty value, {@code ~} or {@code null}. */
    record Scalar(Place at, String text) implements Item {}

    record Sequence(Place at, List<Item> items) implements Item {}

    record Mapping(Place at, List<Field> fields) implements Item {}

    /**
     * One entry of a YAML mapping.
     *
     * @param isAnchored true if the value defines an anchor that aliases can refer to
     */
    record Field(Place at, String name, Item value, boolean isAnchored) {}

    /** Reports text that cannot be parsed into a tree. */
    static final class SyntaxException extends Exception {
        private final Place at;

        SyntaxException(Place at, String message) {
            super(message);
            this.at = at;
        }

        Place at() {
            return at;
        }
    }

    private int values;

    private TopologyTree() {}

    /** Returns the only document of the text, or null if there is none. */
    static Item read(String yaml) throws SyntaxException {
        LoaderOptions options = new LoaderOptions();
        options.setMaxAliasesForCollections(MAX_VALUES);
        options.setNestingDepthLimit(MAX_DEPTH);
        StreamReader reader = new StreamReader(yaml);
        Composer composer = new Composer(new ParserImpl(reader, options), new Resolver(), options);
        try {
            Node root = composer.checkNode() ? composer.getNode() : null;
            if (composer.checkNode()) {
                throw error(composer.getNode(), "a topology is a single YAML document, but a second one begins here");
            }
            return root == null ? null : new TopologyTree().item(root, 0);
        } catch (MarkedYAMLException e) {
            String problem = e.getProblem()
                    .replaceFirst("^found undefined alias (.*)", "there is no anchor '$1' above this line");
            throw new SyntaxException(
                    place(e.getProblemMark() == null ? reader.getMark() : e.getProblemMark()), problem);
        } catch (ReaderException e) {
            // SnakeYAML's reader validates ahead of its own position, so locate the invalid character in the text.
            String before = yaml.substring(0, Math.max(0, yaml.indexOf(e.getCodePoint())));
            int line = before.split("\n", -1).length;
            throw new SyntaxException(new Place(line, before.length() - before.lastIndexOf('\n')), e.getMessage());
        } catch (YAMLException | IllegalArgumentException e) {
            // IllegalArgumentException comes from malformed tags and escapes.
            String problem = e.getMessage().startsWith("Nesting Depth")
                    ? TOO_DEEP
                    : e.getMessage().replaceFirst("\\.$", "");
            throw new SyntaxException(place(reader.getMark()), problem);
        }
    }

    private Item item(Node node, int depth) throws SyntaxException {
        if (node.isTwoStepsConstruction()) {
            throw error(node, "the anchor '" + node.getAnchor() + "' is used inside its own value");
        }
        if (depth > MAX_DEPTH) {
            throw error(node, TOO_DEEP);
        }
        if (++values > MAX_VALUES) {
            throw error(node, "there are more than " + MAX_VALUES + " values, counting each use of an alias");
        }
        if (node instanceof MappingNode mapping) {
            return mapping(mapping, depth);
        }
        if (node instanceof SequenceNode sequence) {
            List<Item> items = new ArrayList<>();
            for (Node element : sequence.getValue()) {
                items.add(item(element, depth + 1));
            }
            return new Sequence(place(node.getStartMark()), items);
        }
        return new Scalar(
                place(node.getStartMark()), node.getTag().equals(Tag.NULL) ? null : ((ScalarNode) node).getValue());
    }

    private Mapping mapping(MappingNode node, int depth) throws SyntaxException {
        List<Field> fields = new ArrayList<>();
        Map<String, Field> others = new LinkedHashMap<>();
        for (NodeTuple entry : node.getValue()) {
            if (!(entry.getKeyNode() instanceof ScalarNode key)) {
                throw error(entry.getKeyNode(), "a field name cannot be a list or a mapping");
            }
            Node value = entry.getValueNode();
            if (key.getValue().equals("<<")) {
                merge(key, item(value, depth + 1), others);
            } else {
                // An alias resolves to the anchored node, which appears earlier in the text than this key.
                boolean isAnchored = value.getAnchor() != null
                        && value.getStartMark().getIndex() > key.getStartMark().getIndex();
                fields.add(new Field(place(key.getStartMark()), key.getValue(), item(value, depth + 1), isAnchored));
            }
        }
        fields.forEach(field -> others.remove(field.name())); // A mapping's own fields override merged ones.
        fields.addAll(others.values());
        return new Mapping(place(node.getStartMark()), fields);
    }

    /** Adds the fields of a mapping, or of a list of mappings. The first mapping that has a field wins. */
    private static void merge(Node key, Item from, Map<String, Field> into) throws SyntaxException {
        for (Item each : from instanceof Sequence several ? several.items() : List.of(from)) {
            if (!(each instanceof Mapping mapping)) {
                throw error(
                        key, "'<<' needs the name of a mapping above, such as '<<: *name', or a list of such names");
            }
            mapping.fields().forEach(field -> into.putIfAbsent(field.name(), field));
        }
    }

    private static Place place(Mark mark) {
        return new Place(mark.getLine() + 1, mark.getColumn() + 1);
    }

    private static SyntaxException error(Node node, String message) {
        return new SyntaxException(place(node.getStartMark()), message);
    }
}
