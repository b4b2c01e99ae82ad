package kvctl.client;

/** Creates the client's exceptions for the tests of other packages. */
public final class ClientFailures {
    private ClientFailures() {}

    public static KvException withCode(KvException.Code code) {
        return KvException.notAppliedError(code, "The request has failed.");
    }
}
