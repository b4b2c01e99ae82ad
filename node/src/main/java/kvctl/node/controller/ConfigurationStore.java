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
final class ConfigurationStore {
    private final GroupTables.Table byNumber;
    private final GroupTables.Table byRequest;

    ConfigurationStore(GroupTables tables) {
        byNumber = tables.table("configurations");
        byRequest = tables.table("requests");
    }

    /**
     * A stored configuration.
     *
     * @param explanation the explanation of its shard moves that was returned when it was created
     */
    record StoredConfiguration(Configuration configuration, String explanation) {}

    void put(StoredConfiguration stored) {
        byte[] key = ControllerRowCodec.encodeKey(stored.configuration.number());
        BytesWriter row = ControllerRowCodec.newRowWriter();
        ConfigurationCodec.write(row, stored.configuration);
        row.string(stored.explanation);
        byNumber.put(key, ControllerRowCodec.toBytesWithChecksum(key, row));
    }

    void indexByRequestId(ControllerCommand.RequestId id, long number) {
        byte[] key = ControllerRowCodec.encodeKey(id.ms(), id.random());
        BytesWriter row = ControllerRowCodec.newRowWriter();
        row.varint(number);
        byRequest.put(key, ControllerRowCodec.toBytesWithChecksum(key, row));
    }

    /** Returns the configuration with the given number, which must have been stored. */
    StoredConfiguration get(long number) {
        byte[] key = ControllerRowCodec.encodeKey(number);
        String description = "configuration " + number;
        try {
            BytesReader row = ControllerRowCodec.verifyChecksumAndCreateReader(key, byNumber.get(key), description);
            StoredConfiguration stored = new StoredConfiguration(ConfigurationCodec.read(row), row.string());
            row.end();
            return stored;
        } catch (ProtocolException e) {
            throw new IllegalStateException(description + " has an unexpected format: " + e.getMessage(), e);
        }
    }

    /** Returns the number of the configuration that the request created, or 0 if it created none. */
    long findNumberByRequestId(ControllerCommand.RequestId id) {
        byte[] key = ControllerRowCodec.encodeKey(id.ms(), id.random());
        byte[] row = byRequest.get(key);
        if (row == null) {
            return 0;
        }
        String description = "a request row";
        try {
            return ControllerRowCodec.verifyChecksumAndCreateReader(key, row, description)
                    .varint();
        } catch (ProtocolException e) {
            throw new IllegalStateException(description + " has an unexpected format: " + e.getMessage(), e);
        }
    }
}
