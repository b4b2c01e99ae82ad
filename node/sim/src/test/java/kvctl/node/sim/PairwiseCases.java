package kvctl.node.sim;

import java.lang.reflect.RecordComponent;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;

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
     */
    public static <T extends Record> List<T> generate(Class<T> type) {
        Class<?>[] parameters = Arrays.stream(type.getRecordComponents())
                .map(RecordComponent::getType)
                .toArray(Class<?>[]::new);
        Random random = new Random(1);
        for (int attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
            List<Object[]> rows = drawRows(parameters, random);
            if (countPairs(rows) == countPossiblePairs(parameters)) {
                return rows.stream()
                        .map(row -> construct(type, parameters, row))
                        .toList();
            }
        }
        throw new IllegalArgumentException("The first two components of " + type + " have too few values.");
    }

    private static List<Object[]> drawRows(Class<?>[] parameters, Random random) {
        List<Object[]> rows = new ArrayList<>();
        for (int first = 0; first < parameters[0].getEnumConstants().length; first++) {
            for (int second = 0; second < parameters[1].getEnumConstants().length; second++) {
                int[] square = {first, second, first + second};
                Object[] row = new Object[parameters.length];
                for (int i = 0; i < row.length; i++) {
                    Object[] values = parameters[i].getEnumConstants();
                    row[i] = values[i < square.length ? square[i] % values.length : random.nextInt(values.length)];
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

    private static int countPossiblePairs(Class<?>[] parameters) {
        int count = 0;
        for (int i = 0; i < parameters.length; i++) {
            for (int j = 0; j < i; j++) {
                count += parameters[i].getEnumConstants().length * parameters[j].getEnumConstants().length;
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
