package kvctl.cli.command.importexport;

import java.io.IOException;

/** Reads the keys and values of a text one after the other. */
interface Entries {
    /**
     * The next one; null: that was all.
     *
     * @throws kvctl.text.UserException with the place if there is something else
     */
    Entry next() throws IOException;
}
