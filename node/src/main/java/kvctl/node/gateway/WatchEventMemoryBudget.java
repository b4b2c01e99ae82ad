package kvctl.node.gateway;

import io.netty.channel.Channel;
import java.util.Arrays;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedList;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import kvctl.node.net.TlsEnforcer;
import kvctl.protocol.KeyEvent;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The memory budget for the events that a node holds for its HTTP watchers and RESP subscribers. An event that several of them wait for
 * is stored and counted once. When the budget is exceeded, the client that is furthest behind is disconnected (HAZARDS A2). Event loop
 * only.
 */
public final class WatchEventMemoryBudget {
    private static final Logger LOG = LoggerFactory.getLogger(WatchEventMemoryBudget.class);

    /** The memory that a watch event shared by several clients uses in addition to its key and value. */
    private static final int EVENT_OVERHEAD_BYTES = 160;

    /** The memory, in bytes, that one client's reference to a shared watch event uses. */
    private static final int REFERENCE_BYTES = 56;

    private final long maxBytes;
    private final IntConsumer sharedBytesListener;
    private final Map<SharedEvent, SharedEvent> sharedEvents = new HashMap<>();
    private final Set<ClientMemoryAccount> accounts = new HashSet<>();
    private long usedBytes;
    private long nextSequence;

    /** A watch event that several clients share. It is reference-counted and compared by content. */
    private static final class SharedEvent {
        final KeyEvent event;
        int references;

        SharedEvent(KeyEvent event) {
            this.event = event;
        }

        int sizeBytes() {
            return EVENT_OVERHEAD_BYTES + event.key().length + event.value().length;
        }

        @Override
        public int hashCode() {
            return 31 * Long.hashCode(event.version()) + Arrays.hashCode(event.key());
        }

        @Override
        public boolean equals(Object other) {
            return other instanceof SharedEvent that
                    && event.version() == that.event.version()
                    && event.kind() == that.event.kind()
                    && Arrays.equals(event.key(), that.event.key())
                    && Arrays.equals(event.value(), that.event.value());
        }
    }

    /**
     * The memory reserved for one event that a client has yet to read.
     *
     * @param shared the shared event, or null if the client has its own copy
     */
    private record Reservation(long sequence, @Nullable SharedEvent shared, int privateBytes) {}

    /**
     * Creates an empty budget.
     *
     * @param maxBytes the limit on the events that clients have yet to read
     * @param sharedBytesListener receives each change in the total size of the shared events
     */
    WatchEventMemoryBudget(long maxBytes, IntConsumer sharedBytesListener) {
        this.maxBytes = maxBytes;
        this.sharedBytesListener = sharedBytesListener;
    }

    /** Opens an account for a connection. Closing the connection releases all of the account's reservations. */
    public ClientMemoryAccount openAccount(Channel channel) {
        ClientMemoryAccount account = register(self -> {
            self.close();
            disconnect(channel);
        });
        channel.closeFuture().addListener(closed -> account.close());
        return account;
    }

    /**
     * Opens an account that several connections share. The caller must close it.
     *
     * @param disconnectSlowest removes the connections that are furthest behind, and closes the account after the last
     */
    public ClientMemoryAccount openAccount(Runnable disconnectSlowest) {
        return register(self -> disconnectSlowest.run());
    }

    private ClientMemoryAccount register(Consumer<ClientMemoryAccount> onFurthestBehind) {
        ClientMemoryAccount account = new ClientMemoryAccount(onFurthestBehind);
        accounts.add(account);
        return account;
    }

    /** Closes the connection of a client that is too far behind. */
    public static void disconnect(Channel channel) {
        LOG.warn("disconnected {}, which reads its events too slowly", channel.remoteAddress());
        TlsEnforcer.closeImmediately(channel);
    }

    private void disconnectSlowestWhileOverBudget() {
        while (usedBytes > maxBytes) {
            ClientMemoryAccount slowest = accounts.stream()
                    .filter(account -> !account.reservations.isEmpty())
                    .min(Comparator.comparingLong(account -> account.reservations.element().sequence))
                    .orElse(null);
            if (slowest == null) {
                return;
            }
            slowest.onFurthestBehind.accept(slowest);
        }
    }

    /**
     * Tracks the memory reserved for the events that one client has yet to read, oldest first. A reservation that
     * exceeds the budget may disconnect any client, including this one.
     */
    public final class ClientMemoryAccount {
        private final Consumer<ClientMemoryAccount> onFurthestBehind;
        private final Deque<Reservation> reservations = new LinkedList<>();

        private ClientMemoryAccount(Consumer<ClientMemoryAccount> onFurthestBehind) {
            this.onFurthestBehind = onFurthestBehind;
        }

        /** Adjusts the size of the encoded events, which the caller must bring back to 0. No client is disconnected. */
        public void adjustEncodedBytes(int deltaBytes) {
            adjustSharedEventBytes(deltaBytes);
        }

        /** Reserves memory for this client's own encoded copy of an event. */
        public void reserveForPrivateEvent(int bytes) {
            if (accounts.contains(this)) {
                addReservation(null, bytes);
            }
        }

        /**
         * Reserves memory for an event that other clients may also be waiting for.
         *
         * @param privateBytes the memory that this client needs in addition to the event
         * @return an equal event, which the caller keeps instead of the argument
         */
        public KeyEvent reserveForSharedEvent(KeyEvent event, int privateBytes) {
            if (!accounts.contains(this)) {
                return event;
            }
            SharedEvent shared = sharedEvents.computeIfAbsent(new SharedEvent(event), first -> first);
            if (shared.references++ == 0) {
                adjustSharedEventBytes(shared.sizeBytes());
            }
            addReservation(shared, REFERENCE_BYTES + privateBytes);
            return shared.event;
        }

        private void addReservation(@Nullable SharedEvent shared, int privateBytes) {
            reservations.add(new Reservation(nextSequence++, shared, privateBytes));
            usedBytes += privateBytes;
            disconnectSlowestWhileOverBudget();
        }

        /** Releases the oldest reservation, after its event has been written. */
        public void releaseOldest() {
            Reservation oldest = reservations.poll();
            if (oldest == null) {
                return; // Closing the account has already released every reservation.
            }
            usedBytes -= oldest.privateBytes;
            if (oldest.shared != null && --oldest.shared.references == 0) {
                sharedEvents.remove(oldest.shared);
                adjustSharedEventBytes(-oldest.shared.sizeBytes());
            }
        }

        public void close() {
            accounts.remove(this);
            while (!reservations.isEmpty()) {
                releaseOldest();
            }
        }
    }

    private void adjustSharedEventBytes(int bytes) {
        usedBytes += bytes;
        sharedBytesListener.accept(bytes);
    }
}
