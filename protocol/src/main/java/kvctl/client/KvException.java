package kvctl.client;

import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;
import kvctl.protocol.ErrorHint;
import kvctl.protocol.Internal;
import kvctl.protocol.RefusalFact;
import kvctl.protocol.Response;
import kvctl.text.Text;
import org.jspecify.annotations.Nullable;

/**
 * Signals that a request failed. The message is a single human-readable line, and {@link #outcome} indicates whether a
 * write may nevertheless have been applied. Instances can be shared between threads.
 */
public final class KvException extends RuntimeException {
    /** The error code that classifies a failure. */
    public enum Code {
        /** The request is invalid or exceeds a limit. */
        BAD_REQUEST(2, false),
        /** None of the nodes that could serve the request is reachable. */
        UNREACHABLE(4, true),
        /** The contacted nodes belong to a different cluster or use an incompatible protocol version. */
        WRONG_CLUSTER(4, false),
        /** The client's credentials were rejected or do not authorize the request. */
        FORBIDDEN(9, false),
        /** The client was closed. */
        CLOSED(4, false),
        /** The replicas of the request's Raft group respond, but none of them knows of a leader. */
        NO_LEADER(5, true),
        /** Too few replicas respond to form a majority. */
        NO_QUORUM(5, true),
        /** The request timed out without effect, because it is read-only or was never sent. */
        TIMED_OUT(5, true),
        /**
         * The request conflicts with the cluster's state: for example, the configuration is not the expected one, or
         * another change is in progress.
         */
        CONFLICT(7, true),
        /** The request was rejected because too many requests are pending, either in the client or on the node. */
        BUSY(5, true),
        /** No reachable replica has data that is fresh enough for the read. */
        TOO_OLD(5, true),
        /**
         * A write was sent, but no response arrived. It may have been applied, may be applied later, or may never be
         * applied. An interrupt has this code too, and its outcome says whether anything may have been written.
         */
        UNKNOWN(6, true),
        /** An internal error occurred, which indicates a bug in kvctl. */
        INTERNAL(1, false);

        private final int exitCode;
        private final boolean retryable;

        Code(int exitCode, boolean retryable) {
            this.exitCode = exitCode;
            this.retryable = retryable;
        }

        /** Returns the exit code of a CLI command that fails with this error. */
        @Internal
        public int exitCode() {
            return exitCode;
        }

        /** Returns whether retrying the request later may succeed. */
        public boolean retryable() {
            return retryable;
        }
    }

    // HAZARDS E10 and E11 define when each outcome is reported.
    /** Indicates whether a failed request may have taken effect. */
    public enum Outcome {
        /** The request did not take effect and never will. */
        NOT_APPLIED,
        /** The request may have taken effect, or may still do so. */
        UNKNOWN
    }

    private final Code code;
    private final Outcome outcome;
    private final ErrorHint hint;
    private final @Nullable RequestId requestId;
    private final CharSequence explanation;
    private final List<RefusalFact> facts;

    KvException(
            Code code,
            Outcome outcome,
            CharSequence message,
            @Nullable CharSequence hint,
            @Nullable RequestId requestId) {
        super(Objects.toString(message, null));
        this.code = code;
        this.outcome = outcome;
        this.hint = ErrorHint.of(hint);
        this.requestId = requestId;
        this.explanation = message;
        this.facts = List.of();
    }

    private KvException(
            KvException original, Code code, ErrorHint hint, CharSequence explanation, List<RefusalFact> facts) {
        super(original.getMessage());
        this.code = code;
        this.outcome = original.outcome;
        this.hint = hint;
        this.requestId = original.requestId;
        this.explanation = explanation;
        this.facts = facts;
    }

    static KvException notAppliedError(Code code, CharSequence message) {
        return notAppliedError(code, message, null);
    }

    static KvException notAppliedError(Code code, CharSequence message, @Nullable CharSequence hint) {
        return new KvException(code, Outcome.NOT_APPLIED, message, hint, null);
    }

    /** Returns a copy of this exception with {@code reason} appended to its hint as an additional line. */
    @Internal
    public KvException because(CharSequence reason) {
        return copy(hint.withLine(reason), explanation, this);
    }

    /** Returns a copy of this exception with the given {@link #explanation}. */
    @Internal
    public KvException withExplanation(CharSequence text) {
        return copy(hint, text, this);
    }

    /** Returns a copy with the facts of a refusal. A definite one says nothing about earlier attempts of unknown outcome. */
    KvException withFactsOf(Response.Refused refused) {
        if (outcome == Outcome.UNKNOWN && refused.code().definite()) {
            return this;
        }
        List<RefusalFact> stated =
                Stream.of(RefusalFact.values()).filter(refused::states).toList();
        return new KvException(this, code, hint, explanation, stated);
    }

    /** Returns a copy of this exception with the code that a diagnosis of the cluster has found. */
    @Internal
    public KvException withCode(Code diagnosed) {
        KvException copy = new KvException(this, diagnosed, hint, explanation, facts);
        copy.initCause(this);
        return copy;
    }

    KvException withHint(ErrorHint newHint) {
        return copy(newHint, explanation, getCause());
    }

    /**
     * Returns a copy of this exception with the stack trace of the current thread. The original is created on the I/O
     * thread, whose stack does not show which call failed.
     */
    KvException withCurrentStackTrace() {
        return withHint(hint);
    }

    private KvException copy(ErrorHint newHint, CharSequence newExplanation, @Nullable Throwable cause) {
        KvException copy = new KvException(this, code, newHint, newExplanation, facts);
        if (cause != null) {
            copy.initCause(cause);
        }
        return copy;
    }

    /** Returns the message for people, which is {@link #getMessage} unless the failure has been diagnosed. */
    @Internal
    public Text explanation() {
        return Text.of(explanation);
    }

    /** Returns whether the refusal that ended the request states the fact. */
    @Internal
    public boolean states(RefusalFact fact) {
        return facts.contains(fact);
    }

    /** Returns the parts of the {@link #hint}. */
    @Internal
    public ErrorHint structuredHint() {
        return hint;
    }

    /** Returns the error code, which says why the request failed and whether a retry may succeed. */
    public Code code() {
        return code;
    }

    /** Returns whether the request definitely had no effect, or may have been or may still be applied. */
    public Outcome outcome() {
        return outcome;
    }

    /** Returns a short suggestion of what the user can do next, if there is one. */
    public Optional<String> hint() {
        return hint.lines().isEmpty() ? Optional.empty() : Optional.of(String.join("\n", hint.lines()));
    }

    /**
     * Returns the request id of a write whose outcome is unknown. Retrying the write with this id applies it at most
     * once.
     */
    public Optional<RequestId> requestId() {
        return Optional.ofNullable(requestId);
    }
}
