package kvctl.ops.backup;

import java.lang.reflect.Proxy;
import java.util.function.LongSupplier;
import kvctl.client.Transport;
import kvctl.protocol.HelloReply;

/** A decorator that changes the lifetime id that simulated nodes report to a client. */
record HandshakeRewriter(LongSupplier lifetimeId) {
    static Transport wrap(Transport transport, LongSupplier lifetimeId) {
        return new HandshakeRewriter(lifetimeId).decorate(Transport.class, transport);
    }

    private <T> T decorate(Class<T> type, T target) {
        return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, (proxy, method, args) -> {
            if (method.getName().equals("connect")) {
                args[2] = decorate(Transport.Listener.class, (Transport.Listener) args[2]);
            } else if (args != null && args[0] instanceof HelloReply.Accepted hello) {
                args[0] = new HelloReply.Accepted(
                        hello.version(),
                        hello.clusterId(),
                        hello.nodeId(),
                        hello.name(),
                        hello.incarnation(),
                        hello.map(),
                        lifetimeId.getAsLong());
            }
            return method.invoke(target, args);
        }));
    }
}
