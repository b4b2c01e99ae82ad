package kvctl.node.topology;

import java.util.List;
import java.util.function.Consumer;
import kvctl.protocol.Ack;
import kvctl.protocol.Freshness;
import kvctl.protocol.Internal;
import org.jspecify.annotations.Nullable;

/** The only code that constructs a {@link Topology.Service}, so that no copy can drop a setting. The fields start at their defaults. */
@Internal
public final class ServiceBuilder {
    public Freshness.Level read = Freshness.Level.LINEARIZABLE;
    public Ack ack = Ack.QUORUM;
    public Topology.StorageKind storage = Topology.StorageKind.XODUS;
    public Topology.RedisRoute redis = Topology.RedisRoute.PROXY;
    public int answerMs = 1500;
    public String tls = "";
    public String tokens = "";
    public List<String> names = List.of();
    public @Nullable Program program;
    public int replaceAfterMs;
    public boolean movesLeaders = true;
    public boolean allowsOtherUsers;
    public boolean redisSplitMset;

    ServiceBuilder() {}

    /** Returns a copy of the settings with the changes that {@code change} makes to the builder. */
    public static Topology.Service edit(Topology.Service original, Consumer<ServiceBuilder> change) {
        ServiceBuilder copy = new ServiceBuilder();
        copy.read = original.read();
        copy.ack = original.ack();
        copy.storage = original.storage();
        copy.redis = original.redis();
        copy.answerMs = original.answerMs();
        copy.tls = original.tls();
        copy.tokens = original.tokens();
        copy.names = original.names();
        copy.program = original.program();
        copy.replaceAfterMs = original.replaceAfterMs();
        copy.movesLeaders = original.movesLeaders();
        copy.allowsOtherUsers = original.allowsOtherUsers();
        copy.redisSplitMset = original.redisSplitMset();
        change.accept(copy);
        return copy.build();
    }

    Topology.Service build() {
        return new Topology.Service(
                read,
                ack,
                storage,
                redis,
                answerMs,
                tls,
                tokens,
                names,
                program,
                replaceAfterMs,
                movesLeaders,
                allowsOtherUsers,
                redisSplitMset);
    }
}
