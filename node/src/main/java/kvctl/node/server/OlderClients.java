package kvctl.node.server;

import java.util.List;
import kvctl.node.kv.command.EntryOutcome;
import kvctl.node.kv.command.LogCommandFormatter;
import kvctl.protocol.AbsoluteExpiry;
import kvctl.protocol.EntryText;
import kvctl.protocol.Fault;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.Feature;
import kvctl.protocol.Hello;
import kvctl.protocol.Response;
import org.jspecify.annotations.Nullable;

/** Converts responses for clients whose protocol version does not have every {@link Feature}. */
final class OlderClients {
    private OlderClients() {}

    /** Returns the response in a form that the client can read, or a refusal if there is no such form. */
    static Response adapt(Response response, @Nullable Hello client) {
        int version = client == null ? Hello.VERSION : client.maxVersion();
        if (!Feature.ABSOLUTE_EXPIRY.isSupportedBy(version)
                && response instanceof Response.ViewPage view
                && AbsoluteExpiry.isUsedBy(view.page().rows())) {
            String message =
                    "Some keys have an absolute expiry time, which this older kvctl cannot read: use the newer kvctl.";
            return new Response.Refused(Response.Code.BAD_REQUEST, message, 0);
        }
        if (!Feature.FOLLOWER_SCANS.isSupportedBy(version) && response instanceof Response.MergedPage page) {
            return page.withSpareNode(0);
        }
        if (!Feature.DROPPED_REPLIES.isSupportedBy(version) && response instanceof Response.FaultsReply reply) {
            return new Response.FaultsReply(
                    reply.faults().stream().map(OlderClients::replaceNewRules).toList());
        }
        if (!(Feature.WRITE_OUTCOMES.isSupportedBy(version) && Feature.ENTRY_KEYS.isSupportedBy(version))
                && response instanceof Response.EntryTextsReply reply) {
            return new Response.EntryTextsReply(reply.entries().stream()
                    .map(OlderClients::removeKeysAndNewMark)
                    .toList());
        }
        return response;
    }

    /** Replaces rules that the client cannot decode with ones that have no effect, so that it can list and heal them. */
    private static FaultStatus replaceNewRules(FaultStatus fault) {
        List<FaultStatus.Rule> rules = fault.rules().stream()
                .map(rule -> rule.fault() instanceof Fault.DropReplies drop
                        ? new FaultStatus.Rule(new Fault.ClockJump(drop.node(), 0), rule.hits(), rule.lost())
                        : rule)
                .toList();
        return new FaultStatus(fault.id(), fault.description(), fault.seed(), fault.ageMs(), fault.leftMs(), rules);
    }

    private static EntryText removeKeysAndNewMark(EntryText entry) {
        EntryOutcome outcome = LogCommandFormatter.outcomeOf(entry.text());
        boolean isKnown = outcome == EntryOutcome.CONDITION_FAILED || outcome == EntryOutcome.DUPLICATE_APPEND;
        String text = isKnown ? entry.text() : outcome.removeMark(entry.text());
        return new EntryText(entry.groupId(), entry.index(), entry.term(), text);
    }
}
