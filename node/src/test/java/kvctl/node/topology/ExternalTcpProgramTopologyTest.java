package kvctl.node.topology;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the topology settings of an external program that listens on its own TCP port. */
final class ExternalTcpProgramTopologyTest {
    private static Topology parse(String program) {
        return Topology.parse("t.yaml", "cluster: mine\nnodes: { n1: , n2: }\nprogram: { " + program + " }\n");
    }

    @Test
    void httpPathsHaveDefaultsAndRoundTripThroughYaml() {
        Topology topology = parse("run: './store {port} {peers}', speaks: http, put: 'POST  /set?k={key}&v={value}'");
        assertThat(topology.program().paths())
                .isEqualTo(new HttpPaths("GET /kv/{key}", "POST /set?k={key}&v={value}", "DELETE /kv/{key}"));
        assertThat(Topology.parse("again.yaml", topology.toYaml())).isEqualTo(topology);
        Topology redis = parse("run: './store {port}', speaks: resp");
        assertThat(Topology.parse("again.yaml", redis.toYaml())).isEqualTo(redis);
    }

    @Test
    void shellVariableIsNotAPlaceholder() {
        assertThat(parse("run: './raft ${port}'").program().hasPort()).isFalse();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '"', textBlock = """
            run: 'a {port}'                                       | {port} needs a program that listens on a port: add 'speaks: resp'
            run: 'a {peers}', speaks: maelstrom                   | {peers} needs a program that listens on a port
            run: 'a ${port}', speaks: resp                        | A program that uses resp needs {port} in its command
            run: 'a {port}', speaks: grpc                         | 'speaks' must be
            run: 'a {port}', speaks: resp, get: 'GET /{key}'      | 'get' needs 'speaks: http'.
            run: 'a {port}', speaks: http, get: '/{key}'          | 'get' must be a method and a path with {key}
            run: 'a {port}', speaks: http, get: 'GET /kv'         | 'get' must be a method and a path with {key}
            run: 'a {port}', speaks: http, get: 'GET /{key}{value}' | 'get' can have only {key} in braces
            run: 'a {port}', speaks: http, put: 'PUT /{key}{val}' | 'put' can have only {key} and {value} in braces
            """)
    void eachInvalidSettingIsReportedAsOneProblem(String program, String message) {
        assertThatThrownBy(() -> parse(program))
                .isInstanceOfSatisfying(
                        TopologyException.class,
                        e -> assertThat(e.problems())
                                .singleElement()
                                .satisfies(
                                        problem -> assertThat(problem.message()).startsWith(message)));
    }
}
