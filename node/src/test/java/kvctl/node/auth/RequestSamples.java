package kvctl.node.auth;

import java.util.List;
import kvctl.protocol.Ack;
import kvctl.protocol.Change;
import kvctl.protocol.Freshness;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.Request;
import kvctl.protocol.SavedSessions;
import kvctl.protocol.Txn;

/** At least one request of every type, classified by the role that it requires. */
public final class RequestSamples {
    private static final byte[] KEY = {'k'};
    private static final byte[] VALUE = {'2'};
    private static final byte[] EMPTY = {};
    private static final Request.WriteId TAG = new Request.WriteId(System.currentTimeMillis(), 1, 1, 1);
    private static final Change CHANGE = new Change.Move(0, "g1");

    public static final List<Request> READ = List.of(
            new Request.Get(KEY),
            new Request.ReadAs(new Request.Get(KEY), Freshness.STALE),
            new Request.Explain(1, new Request.Get(KEY)),
            new Request.GetMany(List.of(KEY), true),
            new Request.GetTrace(1),
            new Request.Scan(0, EMPTY, EMPTY, 10),
            new Request.MergedScan(List.of(0, 1), EMPTY, EMPTY, 10),
            new Request.ReadSnapshot(0, 0, EMPTY),
            new Request.ReadAs(new Request.ReadSnapshot(0, 0, EMPTY), Freshness.STALE),
            new Request.Watch(0, KeyEvent.Scope.PREFIX, KEY, Request.Watch.NOW, 0),
            new Request.PollStream(1, 1, Request.PollStream.NO_TOKEN, List.of(), List.of(), List.of(), 0),
            new Request.InterruptPoll(1, 1, 1),
            new Request.GetMap(),
            new Request.GetStatus(),
            new Request.GetShards(),
            new Request.GetVersion(),
            new Request.GetConfiguration(0),
            new Request.GetMigrations(),
            new Request.GetHostHealth(),
            new Request.GetMemoryUsage(),
            new Request.GetDiagnostics(0),
            new Request.GetEntryTexts(1),
            new Request.ListFaults());

    public static final List<Request> DATA = List.of(
            new Request.Put(TAG, KEY, VALUE),
            new Request.Append(TAG, KEY, VALUE),
            new Request.Delete(TAG, KEY),
            new Request.Cas(TAG, KEY, 1, VALUE),
            new Request.AckBy(new Request.Put(TAG, KEY, VALUE), Ack.LEADER),
            new Request.Explain(1, new Request.Put(TAG, KEY, VALUE)),
            new Request.PutMany(TAG, List.of(KEY), List.of(VALUE)),
            new Request.Transact(TAG, Txn.of(Txn.Write.put(KEY, VALUE))),
            new Request.CasValue(TAG, KEY, VALUE, VALUE),
            new Request.Send(new byte[] {'{', '}'}),
            new Request.Reconfigure(1, 1, 0, true, CHANGE));

    public static final List<Request> ADMIN = List.of(
            new Request.ReadSessions(0, 0, SavedSessions.Id.ZERO),
            new Request.RestoreSessions(0, new SavedSessions(SavedSessions.Id.ZERO, List.of())),
            new Request.NoteBackup(),
            new Request.Restore(TAG, 0, 1, List.of()),
            new Request.Reconfigure(1, 1, 0, false, CHANGE),
            new Request.SetMigrationSettings(true, 0),
            new Request.CancelMigrations(7),
            new Request.TransferLeadership(1, 2),
            new Request.Campaign(1),
            new Request.CompactLog(1),
            new Request.InjectFault("f1", "", List.of(), 0, 0),
            new Request.HealFaults(""),
            new Request.SendProbe(2, 0),
            new Request.GetProbes());

    private RequestSamples() {}
}
