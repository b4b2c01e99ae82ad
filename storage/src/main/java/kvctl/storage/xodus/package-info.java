/**
 * The storage engine on Xodus, an embedded database. No other package of kvctl imports Xodus. The package-private
 * parts of Xodus are reached through {@code jetbrains.exodus.env.TreeRootEnvironment}, which only this package uses.
 *
 * <dl>
 *   <dt>Trees
 *   <dd>{@code XodusEngine} implements {@code StorageEngine}. An {@code XodusTransaction} writes trees of
 *       {@code PatriciaNode}s with {@code PatriciaTreeWriter} and {@code XodusLogAppender}; {@code XodusLogReader} and
 *       {@code PatriciaTreeIterator} read them, with an {@code InnerNodeCache}.
 *   <dt>Files
 *   <dd>{@code XodusLogFiles} writes the files, and {@code VerifiedLogReader} reads them and verifies them with
 *       {@code ChecksumTrailer} and {@code CachePageChecksums}. {@code DurableLogEnd} finds the end of the log after a crash.
 *       {@code FreeSpaceMonitor} measures the disk.
 *       The crash simulation replaces {@code LogFileSystem}, and shrinks all sizes with {@code SizeScale}.
 *   <dt>Cleaner
 *   <dd>{@code XodusCleaner} uses {@code FileUtilization} to make a {@code CleaningPlan}, and runs it as a
 *       {@code CleaningPass}.
 * </dl>
 */
package kvctl.storage.xodus;
