package kvctl.cli.verify.harness;

import java.util.List;

/**
 * One case of the catalogue.
 *
 * @param what it does, in a line
 * @param body null: it can't be seen from outside, and is simulated
 * @param test the simulated form, as {@code mvn test -Dtest=} takes it; null if there is none
 * @param part of the course that it belongs to, such as {@code 3A}, which ends its name there; null: of none
 */
public record Scenario(Suite suite, String name, Requirements needs, String what, Body body, String test, String part) {
    /** Does it. Ends without a word if all is as it must be. */
    public interface Body {
        /** @throws Failed if it is not */
        void run(TestContext lab);
    }

    public static Scenario real(Suite suite, String name, Requirements needs, String what, Body body) {
        return new Scenario(suite, name, needs, what, body, null, null);
    }

    public static Scenario simulated(Suite suite, String name, String what, String test) {
        return new Scenario(suite, name, null, what, null, test, null);
    }

    /** These cases, as a part of the course. */
    public static List<Scenario> part(String part, List<Scenario> cases) {
        return cases.stream()
                .map(each -> new Scenario(each.suite, each.name, each.needs, each.what, each.body, each.test, part))
                .toList();
    }

    public boolean isReal() {
        return body != null;
    }

    /** Two suites may have a case of one name. */
    public String fullName() {
        return suite.word() + "/" + name;
    }
}
