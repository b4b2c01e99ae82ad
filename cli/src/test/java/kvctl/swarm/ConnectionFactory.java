package kvctl.swarm;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Semaphore;
import kvctl.client.KvClient;

/** Opens the connections of a group of clients, and closes them together. It is confined to one thread. */
final class ConnectionFactory implements AutoCloseable {
    /** Further native clients share these instances, because each one has a thread and its own buffers. */
    private static final int MAX_NATIVE_CLIENTS = 64;

    private final SwarmCluster cluster;
    private final Model model;
    private final Semaphore nativeMemory = new Semaphore(NativeConnection.MAX_IN_FLIGHT_BYTES, true);
    private final List<KvClient> sharedClients = new ArrayList<>();
    private final List<Connection> connections = new ArrayList<>();

    ConnectionFactory(SwarmCluster cluster, Model model) {
        this.cluster = cluster;
        this.model = model;
    }

    Connection open(Protocol protocol) {
        return open(protocol, false);
    }

    /** Opens a connection that pauses between reads, so that the responses accumulate at the node. */
    Connection openSlowReader(Protocol protocol) {
        return open(protocol, true);
    }

    private Connection open(Protocol protocol, boolean readsSlowly) {
        int index = connections.size();
        Connection connection = switch (protocol) {
            case NATIVE ->
                readsSlowly
                        ? new NativeConnection(newClient(), model, null)
                        : new NativeConnection(sharedClient(index), model, nativeMemory);
            case HTTP -> new HttpConnection(cluster, index, readsSlowly);
            case RESP -> new RespConnection(cluster, index, readsSlowly);
        };
        connections.add(connection);
        return connection;
    }

    private KvClient sharedClient(int index) {
        return sharedClients.size() < MAX_NATIVE_CLIENTS ? newClient() : sharedClients.get(index % MAX_NATIVE_CLIENTS);
    }

    private KvClient newClient() {
        KvClient client = cluster.newClient();
        sharedClients.add(client);
        return client;
    }

    void cancelRequests() {
        connections.forEach(Connection::cancel);
    }

    @Override
    public void close() {
        connections.forEach(Connection::close);
        sharedClients.forEach(KvClient::close);
    }
}
