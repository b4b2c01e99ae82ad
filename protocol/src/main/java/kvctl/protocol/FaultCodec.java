package kvctl.protocol;

/**
 * Encodes and decodes fault injection messages. A fault rule is written as a type byte followed by the record's
 * components in declaration order.
 */
final class FaultCodec {
    private static final int CUT = 1;
    private static final int DELAY = 2;
    private static final int DROP = 3;
    private static final int DUPLICATE = 4;
    private static final int REORDER = 5;
    private static final int CLOG = 6;
    private static final int SLOW_DISK = 7;
    private static final int FULL_DISK = 8;
    private static final int FAILING_DISK = 9;
    private static final int CLOCK_JUMP = 10;
    private static final int CLOCK_RATE = 11;
    private static final int THROTTLE = 12;

    private FaultCodec() {}

    static void writeInject(BytesWriter out, Request.InjectFault inject) {
        out.string(inject.id());
        out.string(inject.description());
        out.list(inject.rules(), FaultCodec::write);
        out.varint(inject.forMs());
        out.u64(inject.seed());
    }

    static Request.InjectFault readInject(BytesReader in) throws ProtocolException {
        return new Request.InjectFault(
                in.string(), in.string(), in.list(2, Limits.FAULT_RULES_MAX, FaultCodec::read), in.varint(), in.u64());
    }

    static void writeReply(BytesWriter out, Response.FaultsReply reply) {
        out.varint(reply.faults().size());
        for (FaultStatus fault : reply.faults()) {
            out.string(fault.id());
            out.string(fault.description());
            out.u64(fault.seed());
            out.varint(fault.ageMs());
            out.varint(fault.leftMs());
            out.varint(fault.rules().size());
            for (FaultStatus.Rule rule : fault.rules()) {
                write(out, rule.fault());
                out.varint(rule.hits());
                out.varint(rule.lost());
            }
        }
    }

    static Response.FaultsReply readReply(BytesReader in) throws ProtocolException {
        return new Response.FaultsReply(in.list(13, Limits.FAULTS_MAX, FaultCodec::readStatus));
    }

    private static FaultStatus readStatus(BytesReader in) throws ProtocolException {
        return new FaultStatus(
                in.string(),
                in.string(),
                in.u64(),
                in.varint(),
                in.varint(),
                in.list(
                        4,
                        Limits.FAULT_RULES_MAX,
                        each -> new FaultStatus.Rule(read(each), each.varint(), each.varint())));
    }

    static void writeProbes(BytesWriter out, Response.ProbesReply reply) {
        out.varint(reply.probes().size());
        for (Response.Probe probe : reply.probes()) {
            out.varint(probe.fromNodeId());
            out.varint(probe.number());
            out.varint(probe.ageMs());
        }
    }

    static Response.ProbesReply readProbes(BytesReader in) throws ProtocolException {
        return new Response.ProbesReply(
                in.list(3, Limits.PROBES_MAX, each -> new Response.Probe(each.id(), each.varint(), each.varint())));
    }

    private static void write(BytesWriter out, Fault fault) {
        if (fault instanceof Fault.Cut cut) {
            numbers(out, CUT, cut.from(), cut.to());
        } else if (fault instanceof Fault.Delay delay) {
            numbers(out, DELAY, delay.from(), delay.to(), delay.delayMs(), delay.jitterMs());
        } else if (fault instanceof Fault.Drop drop) {
            numbers(out, DROP, drop.from(), drop.to(), drop.chance());
        } else if (fault instanceof Fault.Duplicate duplicate) {
            numbers(out, DUPLICATE, duplicate.from(), duplicate.to(), duplicate.chance());
        } else if (fault instanceof Fault.Reorder reorder) {
            numbers(out, REORDER, reorder.from(), reorder.to(), reorder.chance(), reorder.withinMs());
        } else if (fault instanceof Fault.Clog clog) {
            numbers(out, CLOG, clog.from(), clog.to());
        } else if (fault instanceof Fault.Throttle throttle) {
            numbers(out, THROTTLE, throttle.from(), throttle.to(), throttle.bytesPerS());
        } else if (fault instanceof Fault.SlowDisk slow) {
            numbers(out, SLOW_DISK, slow.node(), slow.syncMs());
        } else if (fault instanceof Fault.FullDisk full) {
            numbers(out, FULL_DISK, full.node());
        } else if (fault instanceof Fault.FailingDisk failing) {
            numbers(out, FAILING_DISK, failing.node());
        } else if (fault instanceof Fault.ClockJump jump) {
            numbers(out, CLOCK_JUMP, jump.node(), jump.offsetMs() + Fault.MS_MAX);
        } else if (fault instanceof Fault.ClockRate rate) {
            numbers(out, CLOCK_RATE, rate.node(), rate.permille());
        } else {
            throw new IllegalArgumentException("no codec for " + fault);
        }
    }

    private static void numbers(BytesWriter out, int kind, int... values) {
        out.u8(kind);
        for (int value : values) {
            out.varint(value);
        }
    }

    private static Fault read(BytesReader in) throws ProtocolException {
        int kind = in.u8();
        try {
            return switch (kind) {
                case CUT -> new Fault.Cut(in.id(), in.id());
                case DELAY -> new Fault.Delay(in.id(), in.id(), in.id(), in.id());
                case DROP -> new Fault.Drop(in.id(), in.id(), in.id());
                case DUPLICATE -> new Fault.Duplicate(in.id(), in.id(), in.id());
                case REORDER -> new Fault.Reorder(in.id(), in.id(), in.id(), in.id());
                case CLOG -> new Fault.Clog(in.id(), in.id());
                case THROTTLE -> new Fault.Throttle(in.id(), in.id(), in.id());
                case SLOW_DISK -> new Fault.SlowDisk(in.id(), in.id());
                case FULL_DISK -> new Fault.FullDisk(in.id());
                case FAILING_DISK -> new Fault.FailingDisk(in.id());
                case CLOCK_JUMP -> new Fault.ClockJump(in.id(), in.varint(2 * Fault.MS_MAX) - Fault.MS_MAX);
                case CLOCK_RATE -> new Fault.ClockRate(in.id(), in.id());
                default -> throw new ProtocolException("unknown kind of fault: " + kind);
            };
        } catch (IllegalArgumentException e) {
            throw new ProtocolException(e.getMessage());
        }
    }
}
