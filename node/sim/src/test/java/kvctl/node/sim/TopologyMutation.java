package kvctl.node.sim;

import java.lang.reflect.RecordComponent;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.function.UnaryOperator;
import kvctl.node.topology.Topology;
import kvctl.protocol.Placement;

/**
 * A topology that differs from the original in one part. The mutations are generated from the record components of
 * {@link Topology}, its nodes and its groups, and the generator fails on a component that it cannot change.
 *
 * @param part the path of the changed component, such as {@code groups.nodeIds}
 */
record TopologyMutation(String part, String description, Topology topology) {
    /** Returns all mutations. Those of a single node change the node with the given id. */
    static List<TopologyMutation> of(Topology original, int nodeId) {
        List<TopologyMutation> all = new ArrayList<>();
        for (RecordComponent component : Topology.class.getRecordComponents()) {
            String name = component.getName();
            if (name.equals("nodes")) {
                addElementMutations(all, original, component, original.nodes(), nodeId - 1);
            } else if (name.equals("groups")) {
                List<Topology.Group> groups = original.groups();
                addElementMutations(all, original, component, groups, groups.size() - 1);
                List<Topology.Group> more = new ArrayList<>(groups);
                more.add(new Topology.Group(groups.size() + 1, "extra", original.controller()));
                all.add(new TopologyMutation(name, "one more", with(original, component, more)));
                all.add(new TopologyMutation(
                        name, "one fewer", with(original, component, groups.subList(0, groups.size() - 1))));
            } else {
                for (Object value : otherValues(original, get(original, component))) {
                    all.add(new TopologyMutation(name, value.toString(), with(original, component, value)));
                }
            }
        }
        return all;
    }

    private static <T extends Record> void addElementMutations(
            List<TopologyMutation> all, Topology original, RecordComponent list, List<T> elements, int index) {
        T element = elements.get(index);
        for (RecordComponent component : element.getClass().getRecordComponents()) {
            if (component.getName().equals("id")) {
                continue; // An id is the position in the file, so it cannot differ by itself.
            }
            for (Object value : otherValues(original, get(element, component))) {
                List<T> changed = new ArrayList<>(elements);
                changed.set(index, with(element, component, value));
                all.add(new TopologyMutation(
                        list.getName() + "." + component.getName(), value.toString(), with(original, list, changed)));
            }
        }
    }

    private static List<?> otherValues(Topology original, Object value) {
        if (value instanceof String text) {
            return List.of(text + "0");
        } else if (value instanceof Integer number) {
            return List.of(number + 1, number - 1);
        } else if (value instanceof Boolean flag) {
            return List.of(!flag);
        } else if (value instanceof Placement) {
            return List.of(new Placement(8));
        } else if (value instanceof Topology.Settings settings) {
            return List.of(settings.withZone("z"));
        } else if (value instanceof Topology.Service) {
            return List.of(ClusterRunParameters.replacingAfter(Integer.MAX_VALUE));
        } else if (value instanceof List<?> nodeIds) {
            int other = original.nodes().stream()
                    .map(Topology.Node::id)
                    .filter(id -> !nodeIds.contains(id))
                    .findFirst()
                    .orElseThrow();
            return List.of(
                    edit(nodeIds, ids -> ids.subList(0, ids.size() - 1)),
                    edit(nodeIds, ids -> append(ids, other)),
                    edit(nodeIds, ids -> append(ids.subList(0, ids.size() - 1), other)),
                    edit(nodeIds, ids -> {
                        Collections.reverse(ids);
                        return ids;
                    }));
        }
        throw new AssertionError("no mutation for " + value.getClass());
    }

    private static List<Object> edit(List<?> list, UnaryOperator<List<Object>> change) {
        return change.apply(new ArrayList<>(list));
    }

    private static List<Object> append(List<Object> list, Object element) {
        list.add(element);
        return list;
    }

    private static Object get(Record record, RecordComponent component) {
        try {
            return component.getAccessor().invoke(record);
        } catch (ReflectiveOperationException e) {
            throw new AssertionError(e);
        }
    }

    @SuppressWarnings("unchecked")
    private static <T extends Record> T with(T record, RecordComponent changed, Object value) {
        RecordComponent[] components = record.getClass().getRecordComponents();
        Class<?>[] types =
                Arrays.stream(components).map(RecordComponent::getType).toArray(Class<?>[]::new);
        Object[] values = Arrays.stream(components)
                .map(each -> each.getName().equals(changed.getName()) ? value : get(record, each))
                .toArray();
        try {
            return (T) record.getClass().getConstructor(types).newInstance(values);
        } catch (ReflectiveOperationException e) {
            throw new AssertionError(e);
        }
    }

    @Override
    public String toString() {
        return part + ": " + description;
    }
}
