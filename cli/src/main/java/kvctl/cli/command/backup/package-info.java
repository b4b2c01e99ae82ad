/**
 * Commands that read or write all keys of a cluster: {@code backup}, {@code restore} and {@code cluster verify}.
 *
 * <h2>Why a backup fits together</h2>
 *
 * <p>The node that leads a shard keeps it as it was at one moment ({@code kvctl.node.kv.ShardView}), and gives that out
 * page by page while writes go on. Pages of a scan would each be of another moment, and to read again until nothing has
 * changed never ends under load. If the node is lost, the shard begins again, also in the file. Each shard has a moment
 * of its own: between shards there are no transactions that could be torn.
 *
 * <h2>What a restore brings</h2>
 *
 * <p>Keys, values, and the time that each key had left, which counts from the restore on.
 * Shards are found anew by the keys, so that groups and the number of shards may be
 * others. All shards continue above a {@link kvctl.node.VersionFloor}, and each restored key takes a new version, so no
 * version or fencing token from before the restore is valid for it. What was remembered for repeated writes is not in it, so a write of before that is repeated
 * with its {@code --request-id} counts as new. The file is read to its end and checked before the first key is written.
 * A key that exists stays as it is, for it was written since; that also lets an interrupted restore be done again
 * ({@code --missing}).
 *
 * <h2>The file</h2>
 *
 * <p>The line {@code kvctl backup}, then parts: u32 length of the body, u32 CRC32C over the part's number (u64, from 0)
 * and the body, the body. Its first byte is the kind, numbers are varints and texts have their length before them, as
 * in the protocol:
 *
 * <table>
 *   <caption>Parts</caption>
 *   <tr><td>1 head</td><td>format (1), name of the cluster, release that wrote it, when (ms since 1970), number of shards</td></tr>
 *   <tr><td>2 shard</td><td>its number, its version. What came of it before, if anything, does not count</td></tr>
 *   <tr><td>3 rows</td><td>of that shard: key, value, version, up to the end of the part</td></tr>
 *   <tr><td>4 end</td><td>nothing. A file without it was cut off</td></tr>
 *   <tr><td>5 rows with ends</td><td>in place of 3 if a key has an end: key, value, version, ms left (0: no end)</td></tr>
 * </table>
 */
package kvctl.cli.command.backup;
