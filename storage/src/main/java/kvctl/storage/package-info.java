/**
 * Persists a node's Raft logs, hard state (terms and votes) and state machine tables, and detects corruption. This is
 * the only package that depends on Xodus, the embedded database that stores the tables.
 */
package kvctl.storage;
