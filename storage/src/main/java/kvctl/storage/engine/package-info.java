/**
 * The interface to the library that stores the tables, {@code StorageEngine}, and the views and cursors of its
 * implementation in memory.
 */
package kvctl.storage.engine;
