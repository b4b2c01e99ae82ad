package kvctl.node.topology;

import java.util.ArrayList;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import kvctl.node.topology.YamlTree.Field;
import kvctl.node.topology.YamlTree.Mapping;
import kvctl.node.topology.YamlTree.Position;
import kvctl.node.topology.YamlTree.Scalar;
import kvctl.node.topology.YamlTree.Sequence;
import kvctl.node.topology.YamlTree.YamlValue;
import org.jspecify.annotations.Nullable;

/**
 * Expands the short forms of {@code nodes} and {@code groups}, a count or a list, into the mapping by name that
 * {@link TopologyReader} validates. It also derives the default cluster name from the file name.
 */
final class TopologyShortForms {
    private static final Pattern ADDRESS = Pattern.compile("(?:\\[(?<ipv6>.+)]:|(?<host>[^:]+):)?(?<port>[0-9]+)");

    private TopologyShortForms() {}

    /** Expands a node's address, which is its whole value or its field {@code address}, into a host and a port. */
    static YamlValue expandNode(YamlValue node, BiConsumer<Position, String> reportProblem) {
        if (!(node instanceof Mapping mapping)) {
            return expandAddress(node);
        }
        List<Field> fields = new ArrayList<>(mapping.fields());
        Field address = fields.stream()
                .filter(field -> field.name().equals("address"))
                .findFirst()
                .orElse(null);
        if (address == null) {
            return node;
        }
        fields.remove(address);
        if (address.value() instanceof Scalar value && value.text() == null) {
            return new Mapping(node.position(), fields);
        } else if (findScalar(fields, "host") != null || findScalar(fields, "port") != null) {
            reportProblem.accept(address.position(), "give either 'address', or 'host' and 'port', but not both.");
        } else if (expandAddress(address.value()) instanceof Mapping hostAndPort) {
            fields.addAll(hostAndPort.fields());
        } else {
            reportProblem.accept(address.value().position(), "'address' must be HOST:PORT, such as 127.0.0.1:7101.");
        }
        return new Mapping(node.position(), fields);
    }

    /** Expands {@code HOST:PORT} or {@code PORT} into the fields of a node. Returns any other value unchanged. */
    private static YamlValue expandAddress(YamlValue value) {
        Matcher address = ADDRESS.matcher(value instanceof Scalar scalar && scalar.text() != null ? scalar.text() : "");
        if (!address.matches()) {
            return value;
        }
        Position at = value.position();
        Field port = new Field(at, "port", new Scalar(at, address.group("port")), false);
        String host = address.group("ipv6") != null ? address.group("ipv6") : address.group("host");
        // The default host is omitted, because the nodes of an external program have no 'host' field.
        return host == null || host.equals(Topology.DEFAULT_HOST)
                ? new Mapping(at, List.of(port))
                : new Mapping(at, List.of(new Field(at, "host", new Scalar(at, host), false), port));
    }

    /** Returns {@code count} entries without values, such as n1, n2 and n3 for the section {@code nodes}. */
    static Mapping expandCount(Field section, int count) {
        Position at = section.value().position();
        return new Mapping(
                at,
                IntStream.rangeClosed(1, count)
                        .mapToObj(number -> entryWithoutValue(at, defaultName(section, number)))
                        .toList());
    }

    /** Returns one entry for each item of the list, or null after reporting an item that has no name. */
    static @Nullable Mapping expandList(Field section, Sequence list, BiConsumer<Position, String> reportProblem) {
        List<Field> entries = new ArrayList<>();
        for (YamlValue item : list.items()) {
            Field entry = toEntry(item, reportProblem);
            if (section.name().equals("nodes") && isUnnamedAddress(item)) {
                entry = new Field(item.position(), defaultName(section, entries.size() + 1), item, false);
            }
            if (entry == null) {
                reportProblem.accept(
                        item.position(),
                        "each entry of '" + section.name() + "' needs a name, such as '- name: "
                                + defaultName(section, 1) + "'.");
                return null;
            }
            entries.add(entry);
        }
        return new Mapping(list.position(), entries);
    }

    /** Returns whether a list item is {@code HOST:PORT} or {@code {address: HOST:PORT}}. A bare number is a name. */
    private static boolean isUnnamedAddress(YamlValue item) {
        if (item instanceof Mapping mapping) {
            return findScalar(mapping.fields(), "address") != null
                    && findScalar(mapping.fields(), "name") == null
                    && findScalar(mapping.fields(), "id") == null;
        }
        return item instanceof Scalar scalar
                && expandAddress(item) instanceof Mapping
                && scalar.text().contains(":");
    }

    /** Converts a list item of the form {@code a}, {@code {name: a, port: 1}} or {@code a: {port: 1}}. */
    private static @Nullable Field toEntry(YamlValue item, BiConsumer<Position, String> reportProblem) {
        if (item instanceof Scalar name && name.text() != null) {
            return entryWithoutValue(name.position(), name.text());
        }
        List<Field> fields = new ArrayList<>(item instanceof Mapping mapping ? mapping.fields() : List.of());
        Field name = findScalar(fields, "name");
        Field id = findScalar(fields, "id");
        if (name == null && id == null) {
            return fields.size() == 1 && !(fields.get(0).value() instanceof Scalar) ? fields.get(0) : null;
        } else if (name != null && id != null) {
            reportProblem.accept(id.position(), "'id' and 'name' mean the same; remove one of them.");
        }
        fields.remove(name);
        fields.remove(id);
        Scalar text = (Scalar) (name != null ? name : id).value();
        return fields.isEmpty()
                ? entryWithoutValue(text.position(), text.text())
                : new Field(text.position(), text.text(), new Mapping(item.position(), fields), false);
    }

    /** Returns the first field of that name that has a scalar value, or null if there is none. */
    private static @Nullable Field findScalar(List<Field> fields, String name) {
        for (Field field : fields) {
            if (field.name().equals(name) && field.value() instanceof Scalar value && value.text() != null) {
                return field;
            }
        }
        return null;
    }

    private static Field entryWithoutValue(Position at, String name) {
        return new Field(at, name, new Scalar(at, null), false);
    }

    private static String defaultName(Field section, int number) {
        return section.name().substring(0, 1) + number;
    }

    /**
     * Returns the file name without its extension, with hyphens in place of characters that a name may not contain. The
     * result is still invalid if it is empty or too long.
     */
    static String toClusterName(String fileName) {
        return fileName.replaceFirst("(?i)\\.(ya?ml|json)$", "")
                .replaceAll("[^A-Za-z0-9._-]+", "-")
                .replaceAll("^[._-]+|-+$", "");
    }
}
