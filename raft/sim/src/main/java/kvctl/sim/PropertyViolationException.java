package kvctl.sim;

/**
 * Thrown when a simulation run violates a {@link RaftProperty}. It identifies the property, describes the violation,
 * and aborts the run.
 */
public final class PropertyViolationException extends RuntimeException {
    private final RaftProperty property;

    PropertyViolationException(RaftProperty property, String details) {
        super(property + " (" + property.description() + "): " + details);
        this.property = property;
    }

    public RaftProperty property() {
        return property;
    }
}
