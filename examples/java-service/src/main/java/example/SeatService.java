package example;

import java.util.Map;
import java.util.TreeMap;
import kvctl.client.KvClient;
import kvctl.protocol.Response;

/** Reserves the seats of a theater. Several instances can share a cluster without selling a seat twice. */
public final class SeatService {
    private static final String PREFIX = "seat/";

    private final KvClient client;

    public SeatService(KvClient client) {
        this.client = client;
    }

    /** Reserves a seat for a customer, and returns false if it is already taken. */
    public boolean reserve(String seat, String customer) {
        // An expected version of 0 means that the key must not exist.
        return client.cas(PREFIX + seat, 0, customer).done();
    }

    /** Returns the customer of each reserved seat. */
    public Map<String, String> reservations() {
        Map<String, String> customers = new TreeMap<>();
        for (Response.Row row : client.scan(PREFIX)) {
            customers.put(row.keyAsString().substring(PREFIX.length()), row.valueAsString());
        }
        return customers;
    }

    /** Reserves a seat and prints all reservations. The arguments are the cluster's addresses, a seat and a customer. */
    public static void main(String[] args) {
        try (KvClient client = KvClient.connect(args[0])) {
            SeatService service = new SeatService(client);
            System.out.println(service.reserve(args[1], args[2]) ? "Reserved." : "That seat is taken.");
            System.out.println(service.reservations());
        }
    }
}
