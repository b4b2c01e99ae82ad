/**
 * The Raft consensus algorithm as a pure state machine. Each replica of a Raft group is driven by messages and the
 * current time, and returns what must be persisted, sent and applied. This package starts no threads and accesses no
 * clock, socket or disk.
 */
package kvctl.raft;
