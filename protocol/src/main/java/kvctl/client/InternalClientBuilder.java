package kvctl.client;

import kvctl.protocol.Internal;
import org.jspecify.annotations.Nullable;

/** Changes the settings of a {@link KvClient.Builder} that only kvctl's own tools, nodes and tests use. */
@Internal
public final class InternalClientBuilder {
    private final KvClient.Builder builder;

    /** Wraps a builder, which the methods of this class modify. */
    public InternalClientBuilder(KvClient.Builder builder) {
        this.builder = builder;
    }

    /** Restricts the client to the nodes that the verifier accepts. */
    public InternalClientBuilder nodeVerifier(@Nullable NodeVerifier verifier) {
        builder.nodeVerifier(verifier);
        return this;
    }

    /** Extends the timeouts of requests, except those on keys, while the monitor finds their nodes starved. */
    public InternalClientBuilder starvationMonitor(@Nullable StarvationMonitor monitor) {
        builder.starvationMonitor(monitor);
        return this;
    }

    /** Makes the network faults of a node also affect this client. The default, 0, means no node. */
    public InternalClientBuilder at(int nodeId) {
        builder.at(nodeId);
        return this;
    }

    /**
     * Lets other replicas serve the reads that name the {@linkplain #at co-located node} while that node is slow. This
     * is for the client inside a node, which names its own replica only to save a round trip.
     */
    public InternalClientBuilder bypassSlowLocalReplica() {
        builder.bypassSlowLocalReplica();
        return this;
    }

    /** Makes a request fail immediately, instead of at its deadline, if every endpoint refuses the connection. */
    public InternalClientBuilder giveUpWhenAllRefuse() {
        builder.giveUpWhenAllRefuse(true);
        return this;
    }

    /** Creates a client that connects over TCP. */
    public KvClient build() {
        return builder.build();
    }

    /** Creates a client that does not log and uses the given transport, which is responsible for TLS. */
    public KvClient build(Transport transport) {
        return builder.build(transport);
    }
}
