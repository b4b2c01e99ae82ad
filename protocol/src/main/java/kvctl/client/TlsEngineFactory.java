package kvctl.client;

import javax.net.ssl.SSLEngine;
import kvctl.protocol.Tls;

/** Creates the TLS engines of a client's connections, from a certificate directory or an application's context. */
interface TlsEngineFactory {
    /** Creates a client-side engine that requires the node's certificate to match {@code host}. */
    SSLEngine createEngine(String host, int port);

    /** Describes why a TLS connection failed, as a phrase that follows the node's name. */
    default String describeFailure(Throwable failure) {
        return Tls.problem(failure);
    }
}
