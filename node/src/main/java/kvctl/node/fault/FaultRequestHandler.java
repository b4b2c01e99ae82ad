package kvctl.node.fault;

import java.util.List;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import kvctl.node.core.Core;
import kvctl.protocol.Fault;
import kvctl.protocol.Limits;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Response.Code;

/**
 * Handles fault injection requests. It runs on the network event loop, so that a node can be healed even if its main
 * loop or disk is stalled or its inbox is full.
 */
public final class FaultRequestHandler {
    private static final Pattern ID = Pattern.compile("[A-Za-z0-9._-]{1," + Limits.MAX_FAULT_ID_LENGTH + "}");

    private final String name;
    private final Faults faults;

    /**
     * Creates the handler for one node.
     *
     * @param nodeName the node's name, which is used in error messages
     */
    public FaultRequestHandler(String name, Faults faults) {
        this.name = name;
        this.faults = faults;
    }

    /**
     * Handles a fault request. Must be called on the network event loop.
     *
     * @param callback receives the response immediately or, for an injected fault, once the fault has taken full effect
     */
    public void answer(Request.OfFaults request, Consumer<Response> reply) {
        Response answer = answer(request);
        if (request instanceof Request.InjectFault && answer instanceof Response.FaultsReply) {
            faults.afterSettling(() -> reply.accept(answer));
        } else {
            reply.accept(answer);
        }
    }

    private Response answer(Request.OfFaults request) {
        if (!faults.enabled()) {
            return Core.obeysNoFaults(name);
        }
        if (request instanceof Request.InjectFault inject) {
            String problem = problem(inject);
            if (problem != null) {
                return badRequest(problem);
            }
            faults.inject(inject);
        } else if (request instanceof Request.HealFaults heal) {
            faults.heal(heal.id());
        } else if (request instanceof Request.SendProbe probe) {
            return probe(probe);
        } else if (request instanceof Request.GetProbes) {
            return new Response.ProbesReply(faults.probes().list(faults.nowMs()));
        }
        return new Response.FaultsReply(faults.list());
    }

    private Response probe(Request.SendProbe probe) {
        if (!isNode(probe.toNodeId()) || probe.toNodeId() == faults.selfId() || probe.number() < 0) {
            return badRequest("%s has no link to node %d.".formatted(name, probe.toNodeId()));
        }
        faults.probe(probe.toNodeId(), probe.number());
        return new Response.Ok();
    }

    private String problem(Request.InjectFault inject) {
        if (!ID.matcher(inject.id()).matches()) {
            return "The id of a fault must have 1 to %d letters, digits, dots, hyphens and underscores, not '%s'."
                    .formatted(Limits.MAX_FAULT_ID_LENGTH, inject.id());
        }
        if (inject.description().length() > Limits.MAX_FAULT_DESCRIPTION_LENGTH) {
            return "The description of a fault can have at most %d characters."
                    .formatted(Limits.MAX_FAULT_DESCRIPTION_LENGTH);
        }
        if (inject.forMs() < 0 || inject.forMs() > Integer.MAX_VALUE) {
            return "The duration of a fault must be 0 (until it is healed) to %d ms.".formatted(Integer.MAX_VALUE);
        }
        int beside = faults.rulesBeside(inject.id());
        if (beside < 0 || beside + inject.rules().size() > Limits.MAX_FAULT_RULES) {
            return "%s allows at most %d faults with %d rules; heal some first."
                    .formatted(name, Limits.MAX_ACTIVE_FAULTS, Limits.MAX_FAULT_RULES);
        }
        return problem(inject.rules());
    }

    private String problem(List<Fault> rules) {
        if (rules.isEmpty()) {
            return "A fault needs at least one rule.";
        }
        for (Fault fault : rules) {
            if (faults.hasOnlyLinks() && fault instanceof Fault.OfNode) {
                return name + " runs a program: kvctl can break its links, but not its disk or its clock.";
            }
            if (faults.hasStreams() && isOfMessages(fault)) {
                return "'%s' needs messages, and the links of %s carry streams of bytes: use cut, delay, clog or throttle."
                        .formatted(fault.text(String::valueOf).split(" ", 2)[0], name);
            }
            if (!faults.hasStreams() && fault instanceof Fault.Throttle) {
                return "'throttle' needs a program with a port of its own, and " + name
                        + " is none: use delay or clog.";
            }
            boolean known = !(fault instanceof Fault.OfLink link) || isNode(link.from()) && isNode(link.to());
            if (!known || !fault.concerns(faults.selfId())) {
                return "The fault '%s' does not concern %s.".formatted(fault.text(id -> "node " + id), name);
            }
        }
        return null;
    }

    private static boolean isOfMessages(Fault fault) {
        return fault instanceof Fault.Drop || fault instanceof Fault.Duplicate || fault instanceof Fault.Reorder;
    }

    private boolean isNode(int id) {
        return id >= 1 && id <= faults.nodes();
    }

    private static Response.Refused badRequest(String message) {
        return new Response.Refused(Code.BAD_REQUEST, message, 0);
    }
}
