package kvctl.node.external.tcp;

import io.netty.channel.ChannelPipeline;
import java.net.InetSocketAddress;
import kvctl.protocol.Op;
import kvctl.protocol.Request;
import kvctl.protocol.Response;

/** kvctl's requests in the protocol of a program, and its replies as kvctl's answers. */
interface Dialect {
    /** The protocol's name, as people write it. */
    String name();

    boolean has(Op op);

    /** A connection may carry one request after the other. */
    boolean keepsConnections();

    /** Adds what encodes a message and makes one object of a reply. */
    void equip(ChannelPipeline pipeline);

    /** @param request a {@link Request.Get} or a {@link Request.Write} that it {@link #has} */
    Object message(Request request, InetSocketAddress program);

    /** Null if that is no reply to such a request. */
    Response response(Request request, Object reply);
}
