/**
 * {@code kvctl bench}: a load on a cluster by real clients, and what it measured.
 *
 * <p>Without a rate the load is closed: each of the N clients sends its next request when the last one is answered, so
 * a slow cluster is asked less, and a pause shows as one slow answer per client and as the longest gap. With
 * {@code --rate} it is open: requests are due at fixed times, wait if all clients are busy, and their latency counts
 * from when they were due, so a pause shows as thousands of slow answers. The clients are chains of futures on a few
 * connections, and none has a thread.
 *
 * <p>Read {@link kvctl.cli.verify.bench.BenchCommand}, then {@code Load} (the clients), {@code Workload} and {@code KeySpace}
 * (what is sent to which keys), {@code Statistics} (what is counted how) and {@code Report}. For the page of
 * {@code --report} {@code TimeSeries} keeps the load over time, and {@code Incident} finds in it what faults, elections and
 * moves did to writes. The statistics get their times as arguments.
 */
package kvctl.cli.verify.bench;
