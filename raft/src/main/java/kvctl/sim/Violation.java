package kvctl.sim;

/**
 * Thrown when a simulation run violates a {@link RaftProperty}. It identifies the property, describes the violation,
 * and aborts the run.
 */
public final class Violation extends RuntimeException {
    private final Property property;

    Violation(Property property, String what) {
        super(property + " (" + property.meaning() + "): " + what);
        this.property = property;
    }

    public Property property() {
        return property;
    }
}
