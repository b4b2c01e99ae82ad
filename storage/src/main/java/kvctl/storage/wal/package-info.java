/**
 * The write-ahead log (WAL) and the hard state. {@code WriteAheadLog} holds the logs of all groups, each with a
 * {@code GroupLogIndex}, in {@code WalSegments}. {@code HardStateFile} keeps the terms and votes in a
 * {@code MetadataStore}. {@code RecordCodec} encodes the checksummed records about groups.
 */
package kvctl.storage.wal;
