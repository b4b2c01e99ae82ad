package kvctl.node.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.handler.codec.http.DefaultHttpRequest;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpVersion;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Checks that the samples with which the read token is tested are complete. */
class RouteSamplesTest {
    @Test
    void everyMethodOfEveryRouteIsClassified() throws HttpException {
        List<String> covered = new ArrayList<>();
        for (List<String> samples : List.of(RouteSamples.READS, RouteSamples.WRITES)) {
            for (String sample : samples) {
                String[] parts = sample.split(" ", -1);
                HttpMethod method = HttpMethod.valueOf(parts[0]);
                covered.add(method + " " + Route.of(new DefaultHttpRequest(HttpVersion.HTTP_1_1, method, parts[1])));
            }
        }
        assertThat(covered)
                .containsExactlyInAnyOrderElementsOf(Stream.of(Route.values())
                        .flatMap(route -> route.methods().stream().map(method -> method + " " + route))
                        .toList());
    }
}
