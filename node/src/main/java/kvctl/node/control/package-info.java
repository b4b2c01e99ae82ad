/** What nodes tell each other beside Raft, and what each keeps of it: the newest map, and which disks are nearly full. */
package kvctl.node.control;
