/** The differences between operating systems that concern processes and the console. */
@Internal
package kvctl.cluster.platform;

import kvctl.protocol.Internal;
