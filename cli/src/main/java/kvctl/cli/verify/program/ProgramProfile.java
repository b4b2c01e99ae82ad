package kvctl.cli.verify.program;

import org.jspecify.annotations.Nullable;

/**
 * The properties of a program that the scenario {@code Startup} has measured.
 *
 * @param classifier the roles of the program's message types, or null if they were not recognized
 * @param electionMs an estimate of the election timeout
 */
record ProgramProfile(@Nullable MessageClassifier classifier, long electionMs) {
    static final ProgramProfile UNKNOWN = new ProgramProfile(null, 0);
}
