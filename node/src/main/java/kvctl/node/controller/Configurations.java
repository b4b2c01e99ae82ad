package kvctl.node.controller;

import kvctl.protocol.BytesReader;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.Configuration;
import kvctl.protocol.ConfigurationCodec;
import kvctl.protocol.ProtocolException;
import kvctl.storage.GroupTables;

/**
 * Stores the history of configurations, indexed by number and by the id of the request that created each one.
 * Configurations are read from disk on demand, so a long history uses no memory.
 */
final class Configurations {
    private final GroupTables.Table byNumber;
    private final GroupTables.Table byRequest;

    Configurations(GroupTables tables) {
        byNumber = tables.table("configurations");
        byRequest = tables.table("requests");
    }

    /**
     * A stored configuration.
     *
     * @param explanation the explanation of its shard moves that was returned when it was created
     */
    record Made(Configuration configuration, String why) {}

    void put(Made made) {
        byte[] key = ControllerRows.key(made.configuration.number());
        BytesWriter row = ControllerRows.begin();
        ConfigurationCodec.write(row, made.configuration);
        row.string(made.why);
        byNumber.put(key, ControllerRows.sealed(key, row));
    }

    void putRequest(ControllerCommand.RequestId id, long number) {
        byte[] key = ControllerRows.key(id.ms(), id.random());
        BytesWriter row = ControllerRows.begin();
        row.varint(number);
        byRequest.put(key, ControllerRows.sealed(key, row));
    }

    /** Returns the configuration with the given number, which must have been stored. */
    Made get(long number) {
        byte[] key = ControllerRows.key(number);
        String what = "configuration " + number;
        try {
            BytesReader row = ControllerRows.open(key, byNumber.get(key), what);
            Made made = new Made(ConfigurationCodec.read(row), row.string());
            row.end();
            return made;
        } catch (ProtocolException e) {
            throw new IllegalStateException(what + " has another form: " + e.getMessage(), e);
        }
    }

    /** Returns the number of the configuration that the request created, or 0 if it created none. */
    long madeBy(ControllerCommand.RequestId id) {
        byte[] key = ControllerRows.key(id.ms(), id.random());
        byte[] row = byRequest.get(key);
        if (row == null) {
            return 0;
        }
        String what = "the row of a request";
        try {
            return ControllerRows.open(key, row, what).varint();
        } catch (ProtocolException e) {
            throw new IllegalStateException(what + " has another form: " + e.getMessage(), e);
        }
    }
}
