package kvctl.cli.verify.program;

import org.jspecify.annotations.Nullable;

/**
 * What the scenario {@code Startup} has learned about a program.
 *
 * @param classifier the roles of the program's message types, or null if they were not recognized
 * @param electionMs an estimate of the election timeout
 */
record ProgramProfile(@Nullable MessageClassifier classifier, long electionMs) {
    static final ProgramProfile UNKNOWN = new ProgramProfile(null, 0);
}
