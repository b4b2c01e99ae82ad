package kvctl.node.topology;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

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

    @ParameterizedTest
    @ValueSource(strings = {"", "null", "~", "no", "{\"{key}\": \"\"}", "error: #1"})
    void httpFormatRoundTripsThroughYaml(String missingValue) {
        Topology topology = parse("run: './store {port}', speaks: http, put: POST /set, trim_newline: true,"
                + " put_body: '{\"{key}\": {value}}', value_path: '$.items[0].{key}', refusal_statuses: [302, 503],"
                + " missing_value: '" + missingValue + "'");
        assertThat(topology.program().format())
                .isEqualTo(new HttpFormat(
                        "{\"{key}\": {value}}",
                        "application/json",
                        "$.items[0].{key}",
                        true,
                        missingValue,
                        List.of(302, 503)));
        assertThat(Topology.parse("again.yaml", topology.toYaml())).isEqualTo(topology);
    }

    @Test
    void defaultHttpFormatIsNotWrittenBecauseOlderReleasesRejectIt() {
        assertThat(parse("run: './store {port}', speaks: http").toYaml()).endsWith("DELETE /kv/{key}\"\n");
    }

    @Test
    void etcdExampleIsValid() {
        Program program =
                Topology.read(Path.of("../examples/programs/etcd.yaml")).program();
        assertThat(program.hasPeerPort()).isTrue();
        assertThat(program.format().valuePath()).isEqualTo("$.node.value");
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
            run: 'a {peer_port}'                                  | {peer_port} needs a program that listens on a port
            run: 'a {port}', speaks: resp, value_path: $.a        | 'value_path' needs 'speaks: http'.
            run: 'a {port}', speaks: http, value_path: a..b       | 'value_path' must be a JSON path
            run: 'a {port}', speaks: http, put: PUT /a, put_body: '{value}' | 'put' must be a method and a path with {key}
            run: 'a {port}', speaks: http, put_body: '[{key}]'    | 'put_body' must contain {value}.
            run: 'a {port}', speaks: http, put_body: 'v={value}'  | 'put_body' must be JSON
            run: 'a {port}', speaks: http, put_body: { v: 1 }     | 'put_body' must be in single quotes.
            run: 'a {port}', speaks: http, put_body: '<v>{value}</v>', content_type: text/xml | 'content_type' must be application/json or
            run: 'a {port}', speaks: http, content_type: json     | 'content_type' must be a media type
            run: 'a {port}', speaks: http, missing_value: 0       | 'missing_value' can't be a number
            run: 'a {port}', speaks: http, refusal_statuses: [200] | 'refusal_statuses' must be a list of HTTP statuses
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
