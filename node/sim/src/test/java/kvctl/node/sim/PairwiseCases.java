package kvctl.node.sim;

import java.lang.reflect.RecordComponent;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Generates test cases in which every value of each parameter meets every value of each other parameter. The
 * parameters are the components of a record, which must all be enums. The result is the same in every run.
 */
public final class PairwiseCases {
    private static final int MAX_ATTEMPTS = 100_000;

    private record Pair(Object first, Object second) {}

    private PairwiseCases() {}

    /**
     * Returns one case for each pair of the first two parameters. The third parameter forms a Latin square with them,
     * and the others are drawn until all pairs occur.
     *
     * @param excluded the values that no case gets
     */
    public static <T extends Record> List<T> generate(Class<T> type, Enum<?>... excluded) {
        Class<?>[] parameters = Arrays.stream(type.getRecordComponents())
                .map(RecordComponent::getType)
                .toArray(Class<?>[]::new);
        List<List<?>> values = new ArrayList<>();
        for (Class<?> parameter : parameters) {
            values.add(Stream.of(parameter.getEnumConstants())
                    .filter(value -> !List.of(excluded).contains(value))
                    .toList());
        }
        Random random = new Random(1);
        for (int attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
            List<Object[]> rows = drawRows(values, random);
            if (countPairs(rows) == countPossiblePairs(values)) {
                return rows.stream()
                        .map(row -> construct(type, parameters, row))
                        .toList();
            }
        }
        throw new IllegalArgumentException("The first two components of " + type + " have too few values.");
    }

    private static List<Object[]> drawRows(List<List<?>> parameters, Random random) {
        List<Object[]> rows = new ArrayList<>();
        for (int first = 0; first < parameters.get(0).size(); first++) {
            for (int second = 0; second < parameters.get(1).size(); second++) {
                int[] square = {first, second, first + second};
                Object[] row = new Object[parameters.size()];
                for (int i = 0; i < row.length; i++) {
                    List<?> values = parameters.get(i);
                    row[i] = values.get(i < square.length ? square[i] % values.size() : random.nextInt(values.size()));
                }
                rows.add(row);
            }
        }
        return rows;
    }

    private static int countPairs(List<Object[]> rows) {
        Set<Pair> pairs = new HashSet<>();
        for (Object[] row : rows) {
            for (int i = 0; i < row.length; i++) {
                for (int j = 0; j < i; j++) {
                    pairs.add(new Pair(row[j], row[i]));
                }
            }
        }
        return pairs.size();
    }

    private static int countPossiblePairs(List<List<?>> parameters) {
        int count = 0;
        for (int i = 0; i < parameters.size(); i++) {
            for (int j = 0; j < i; j++) {
                count += parameters.get(i).size() * parameters.get(j).size();
            }
        }
        return count;
    }

    private static <T> T construct(Class<T> type, Class<?>[] parameters, Object[] row) {
        try {
            return type.getConstructor(parameters).newInstance(row);
        } catch (ReflectiveOperationException e) {
            throw new IllegalArgumentException(type + " needs a public constructor.", e);
        }
    }
}
