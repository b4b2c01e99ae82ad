package kvctl.node.http;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpResponseStatus;
import kvctl.node.gateway.ClusterView;
import kvctl.protocol.NodeStatus;

/**
 * The HTML page at a node's root URL. It shows a live visualization of the cluster as this node sees it, followed by a
 * table and forms that work without JavaScript. The forms have this node proxy their requests to the leader, because
 * another node would reject a redirected browser request as cross-site.
 */
final class HomePage {
    private static final String SECURITY_POLICY =
            "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self';"
                    + " img-src data:; form-action 'self'; frame-ancestors 'none'; base-uri 'none'";

    private static final String TEMPLATE = """
            <!doctype html>
            <html lang="en"><meta charset="utf-8"><title>%1$s of %2$s</title>
            <meta name="viewport" content="width=device-width"><meta name="color-scheme" content="light dark">
            <link rel="icon" href="data:,"><link rel="stylesheet" href="/picture/picture.css">
            <link rel="stylesheet" href="/picture/shards.css">
            <script type="module" src="/picture/home.js"></script>
            <body class="home" data-node="%5$d">
            <header><h1>%1$s <small>of cluster %2$s</small></h1><nav id="tabs" aria-label="groups and shards"></nav>
            <output id="state"></output><output id="ago"></output>
            <button id="pause" type="button" title="Pauses the display, not the cluster (space bar)"><i aria-hidden="true"></i><span>Pause</span></button></header>
            <main><svg id="drawing" viewBox="0 58 1280 618" aria-label="the cluster as %1$s sees it"></svg>
            <p id="trouble" role="alert" hidden></p></main>
            <section>
            <table><tr><th>group<th>role<th>leader<th>term<th>entries applied<th>keys (estimate)%3$s</table>
            <div><form action="/get"><input type="hidden" name="route" value="proxy">
            <input name="key" placeholder="key" required> <button>Get</button></form>
            <form action="/set" method="post"><input name="key" placeholder="key" required>
            <input name="value" placeholder="value"> <button>Set</button></form></div>
            <p><code>curl '%4$s/set?key=city&amp;value=Delhi'</code><br><code>curl -L '%4$s/get?key=city'</code>
            <br><a href="/v1/status">status</a> · <a href="/v1/config">shards</a> · <a href="/metrics">metrics</a>
            </section>
            </html>
            """;

    private HomePage() {}

    /**
     * Renders the home page. Names need no HTML escaping, because a topology does not allow special characters in them.
     */
    static HttpReply render(ClusterView cluster, NodeStatus status) {
        StringBuilder rows = new StringBuilder();
        for (NodeStatus.Replica replica : status.replicas()) {
            rows.append("<tr><td>%s<td>%s<td>%s<td>%d<td>%d<td>%d"
                    .formatted(
                            replica.group(),
                            replica.role(),
                            replica.leaderId() == 0
                                    ? "none"
                                    : cluster.shardMap().nodeName(replica.leaderId()),
                            replica.term(),
                            replica.lastApplied(),
                            replica.keys()));
        }
        String html = TEMPLATE.formatted(
                status.name(),
                cluster.topology().cluster(),
                rows,
                cluster.localNode().address(),
                cluster.localNode().id());
        return HttpReply.of(HttpResponseStatus.OK, "text/html; charset=utf-8", html.getBytes(UTF_8))
                .withHeader(HttpHeaderNames.CONTENT_SECURITY_POLICY, SECURITY_POLICY);
    }
}
