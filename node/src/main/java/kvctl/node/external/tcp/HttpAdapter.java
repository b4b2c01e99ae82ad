package kvctl.node.external.tcp;

import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelPipeline;
import io.netty.handler.codec.http.DefaultFullHttpRequest;
import io.netty.handler.codec.http.FullHttpRequest;
import io.netty.handler.codec.http.FullHttpResponse;
import io.netty.handler.codec.http.HttpClientCodec;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpObjectAggregator;
import io.netty.handler.codec.http.HttpVersion;
import java.net.InetSocketAddress;
import java.util.HexFormat;
import kvctl.node.external.ExternalProgramDriver.ProgramResponseFactory;
import kvctl.node.topology.HttpPaths;
import kvctl.protocol.Limits;
import kvctl.protocol.Op;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Response.Code;
import org.jspecify.annotations.Nullable;

/** Accesses an external program over HTTP/1.1, using the request templates from the topology. */
record HttpAdapter(HttpPaths paths) implements ProtocolAdapter {
    private static final int STATUS_NOT_FOUND = 404;
    private static final int STATUS_UNAVAILABLE = 503;
    private static final HexFormat HEX = HexFormat.of().withUpperCase();

    @Override
    public String name() {
        return "HTTP";
    }

    @Override
    public boolean supports(Op op) {
        return op == Op.GET || op == Op.PUT || op == Op.DELETE;
    }

    /**
     * Returns false, so that each request uses a new connection. A simple HTTP server handles only one connection at a
     * time, and a server that closes an idle connection would leave the outcome of a write unknown.
     */
    @Override
    public boolean reusesConnections() {
        return false;
    }

    @Override
    public void configurePipeline(ChannelPipeline pipeline) {
        pipeline.addLast(new HttpClientCodec(), new HttpObjectAggregator(Limits.MAX_VALUE_BYTES));
    }

    private String requestTemplate(Request request) {
        return request instanceof Request.Get ? paths.get() : request.op() == Op.PUT ? paths.put() : paths.delete();
    }

    @Override
    public Object encodeRequest(Request request, InetSocketAddress programAddress) {
        String[] template = requestTemplate(request).split(" ", 2);
        byte[] key = request instanceof Request.Write write ? write.key() : ((Request.Get) request).key();
        byte[] value = request instanceof Request.Put put ? put.value() : new byte[0];
        boolean isValueInPath = template[1].contains(HttpPaths.VALUE);
        String path = template[1].replace(HttpPaths.KEY, percentEncode(key));
        FullHttpRequest message = new DefaultFullHttpRequest(
                HttpVersion.HTTP_1_1,
                HttpMethod.valueOf(template[0]),
                isValueInPath ? path.replace(HttpPaths.VALUE, percentEncode(value)) : path,
                isValueInPath ? Unpooled.EMPTY_BUFFER : Unpooled.wrappedBuffer(value));
        message.headers()
                .set("Host", ProgramPortAllocator.HOST + ":" + programAddress.getPort())
                .set("Connection", "close")
                .setInt("Content-Length", message.content().readableBytes());
        return message;
    }

    /** Percent-encodes bytes for use in a URL path or query. It works on bytes because keys need not be text. */
    private static String percentEncode(byte[] bytes) {
        StringBuilder text = new StringBuilder();
        for (byte each : bytes) {
            if (each > 0 && (Character.isLetterOrDigit(each) || "-._~".indexOf(each) >= 0)) {
                text.append((char) each);
            } else {
                text.append('%').append(HEX.toHexDigits(each));
            }
        }
        return text.toString();
    }

    @Override
    public @Nullable Response decodeReply(Request request, Object reply) {
        if (!(reply instanceof FullHttpResponse http) || http.decoderResult().isFailure()) {
            return null;
        }
        int status = http.status().code();
        if (status == STATUS_NOT_FOUND && request.op() != Op.PUT) {
            return request.op() == Op.GET
                    ? ProgramResponseFactory.NOT_FOUND
                    : ProgramResponseFactory.keyUnchangedResponse(false);
        }
        String errorText = http.status() + " for " + requestTemplate(request);
        return switch (http.status().codeClass()) {
            case SUCCESS ->
                request instanceof Request.Write write
                        ? ProgramResponseFactory.writeSucceededResponse(write.value().length)
                        : ProgramResponseFactory.valueResponse(ByteBufUtil.getBytes(http.content()));
            case REDIRECTION -> ProgramResponseFactory.errorResponse(Code.NOT_LEADER, errorText);
            case CLIENT_ERROR -> ProgramResponseFactory.errorResponse(Code.BAD_REQUEST, errorText);
            default ->
                ProgramResponseFactory.errorResponse(
                        status == STATUS_UNAVAILABLE ? Code.NOT_LEADER : Code.LOST_LEADERSHIP, errorText);
        };
    }
}
