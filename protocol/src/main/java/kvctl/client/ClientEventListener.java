package kvctl.client;

/**
 * Observes a client's connections and calls, on the transport's event loop. A listener must not affect the client.
 * This base class ignores all events, so that a simulated client never reaches a logging framework.
 */
class ClientEventListener implements ConnectionManager.HealthListener {
    /** Called when a call has been sent again. */
    void onRetry(Call call, NodeLink node) {}

    void onCallSucceeded(Call call) {}

    /** Called when a call fails for a reason other than the closing of the client. */
    void onCallFailed(Call call, KvException failure, ConnectionManager connections) {}

    /** Called when an unexpected exception has stopped the client. */
    void onTransportFailure(Throwable cause) {}
}
