package kvctl.cli.verify.harness;

import java.util.List;

/**
 * A test case of {@code kvctl verify} or a demo of {@code kvctl demo}.
 *
 * @param description a one-line summary of what the case does
 * @param body the code of the case, or null if the behavior cannot be observed from outside the nodes and is tested
 *     only in the simulator
 * @param simulatedTest the simulator test that covers the case, in the syntax of {@code mvn test -Dtest=}, or null if
 *     there is none
 * @param part the lab part of MIT 6.5840 that the case belongs to, such as {@code 3A}, which is the suffix of the
 *     original test name; null if there is none
 */
public record Scenario(Suite suite, String name, Requirements needs, String what, Body body, String test, String part) {
    /** The code of a test case, which returns normally if the case passes. */
    public interface Body {
        /**
         * Runs the test case.
         *
         * @throws Failed if an assertion fails
         */
        void run(TestContext lab);
    }

    public static Scenario real(Suite suite, String name, Requirements needs, String what, Body body) {
        return new Scenario(suite, name, needs, what, body, null, null);
    }

    public static Scenario simulated(Suite suite, String name, String what, String test) {
        return new Scenario(suite, name, null, what, null, test, null);
    }

    /** Returns copies of the given cases that are assigned to a lab part of the course, such as {@code 3A}. */
    public static List<Scenario> part(String part, List<Scenario> cases) {
        return cases.stream()
                .map(each -> new Scenario(each.suite, each.name, each.needs, each.what, each.body, each.test, part))
                .toList();
    }

    public boolean isReal() {
        return body != null;
    }

    /** Returns the name of the case qualified by its suite, because two suites may contain cases with the same name. */
    public String fullName() {
        return suite.word() + "/" + name;
    }
}
