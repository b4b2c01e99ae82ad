package kvctl.cli.verify.suite;

import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import kvctl.cli.core.syntax.Words;
import kvctl.cli.verify.harness.Scenario;
import kvctl.text.UserException;

/**
 * All cases, and how they are called: by suite, by name, or by both as in {@code kvraft/Basic}; by a part of the course,
 * {@code 3A}; or as {@code go test} prints them there, {@code TestReElection3A}. In any case of letters.
 */
public final class Catalogue {
    private static final int NEAREST = 3;
    private static final Pattern GO_TEST = Pattern.compile("(?:Test)?(\\w+?)(\\d[A-D])?", Pattern.CASE_INSENSITIVE);

    private Catalogue() {}

    public static List<Scenario> all() {
        return Stream.of(
                        RaftCases.all(),
                        RsmCases.all(),
                        KvSrvCases.all(),
                        KvRaftCases.all(),
                        ShardControllerCases.all(),
                        ShardKvCases.all(),
                        LockCases.all())
                .flatMap(List::stream)
                .toList();
    }

    /**
     * The cases that these words mean, in the order of the words, each once. A name that two suites have means both.
     *
     * @throws UserException (usage) if a word means none
     */
    public static List<Scenario> find(List<String> words) {
        List<Scenario> all = all();
        Set<Scenario> found = new LinkedHashSet<>();
        for (String word : words) {
            List<Scenario> meant = all.stream()
                    .filter(each -> word.equalsIgnoreCase(each.name())
                            || word.equalsIgnoreCase(each.fullName())
                            || word.equalsIgnoreCase(each.suite().word())
                            || word.equalsIgnoreCase(each.part()))
                    .toList();
            if (meant.isEmpty()) {
                meant = ofCourse(word, all);
            }
            if (meant.isEmpty()) {
                throw unknown(word, all);
            }
            found.addAll(meant);
        }
        return List.copyOf(found);
    }

    /** The cases of a test's name there. The course has changed its numbers: one that fits no case of the name is ignored. */
    private static List<Scenario> ofCourse(String word, List<Scenario> all) {
        Matcher test = GO_TEST.matcher(word);
        if (!test.matches()) {
            return List.of();
        }
        List<Scenario> named = all.stream()
                .filter(each -> test.group(1).equalsIgnoreCase(each.name().replaceFirst("^Test", "")))
                .toList();
        List<Scenario> exact = named.stream()
                .filter(each -> each.part() != null && each.part().equalsIgnoreCase(test.group(2)))
                .toList();
        return exact.isEmpty() ? named : exact;
    }

    private static UserException unknown(String word, List<Scenario> all) {
        TreeMap<String, String> names = new TreeMap<>();
        for (Scenario each : all) {
            for (String name :
                    List.of(each.name(), each.fullName(), each.suite().word())) {
                names.put(name.toLowerCase(Locale.ROOT), name);
            }
        }
        List<String> near = new ArrayList<>();
        Matcher test = GO_TEST.matcher(word);
        String lower = (test.matches() ? test.group(1) : word).toLowerCase(Locale.ROOT);
        names.keySet().stream()
                .filter(name -> lower.length() > 3 && name.contains(lower) && name.indexOf('/') < 0)
                .limit(NEAREST)
                .forEach(name -> near.add(names.get(name)));
        String nearest = Words.nearest(lower, names.keySet());
        if (nearest != null && !near.contains(names.get(nearest))) {
            near.add(0, names.get(nearest));
        }
        return UserException.usage(
                "There is no case '" + word + "'."
                        + (near.isEmpty() ? "" : " Did you mean '" + String.join("', '", near) + "'?"),
                "kvctl verify --list");
    }

    /** For completion. */
    public static final class Names implements Iterable<String> {
        @Override
        public Iterator<String> iterator() {
            return Stream.concat(
                            all().stream().map(each -> each.suite().word()).distinct(),
                            all().stream()
                                    .filter(Scenario::isReal)
                                    .map(Scenario::name)
                                    .distinct())
                    .iterator();
        }
    }
}
