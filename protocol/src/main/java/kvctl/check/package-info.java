/** Records, reads and writes histories of client operations, and checks whether a history is linearizable. */
package kvctl.check;
