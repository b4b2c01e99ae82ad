package kvctl.node.topology;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import kvctl.ReleasedNames;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import tools.jackson.dataformat.yaml.YAMLMapper;

/**
 * Checks that every YAML key that a released version accepted in a topology file is still read, and is written under
 * the same name. Unknown keys are errors.
 */
final class ReleasedTopologyTest {
    private static final String STORE = """
            cluster: demo
            shards: 4
            placement: ring
            vnodes: 8
            base_port: 7201
            nodes:
              a: {}
              b:
                host: localhost
                port: 7301
                zone: east
                heap: 64m
                snapshot: { entries: 10, bytes: 1MiB }
                heartbeat: 50ms
                election: 2s
                faults: false
              c: { added: true }
              d: { added: true, removed: true }
            controller: [a]
            groups: { g1: [a, b] }
            node:
              heap: 96m
              snapshot: { entries: 100, bytes: 2MiB }
              heartbeat: 200ms
              election: 1s
              faults: true
            read: lease
            ack: leader
            storage: memory
            redis: moved
            answer_within: 1s
            replace_after: 10m
            move_leaders: false
            redis_split_mset: true
            allow_other_users: true
            tls: certs
            tokens: secrets
            names: [kv.example.org]
            """;

    private static final String PROGRAM = """
            cluster: demo
            base_port: 7201
            nodes: { a: { port: 7301 } }
            program:
              run: './store {port}'
              folder: bin
              speaks: http
              start_within: 5s
              get: 'GET /keys/{key}'
              put: 'POST /keys/{key}'
              delete: 'DELETE /keys/{key}'
              put_body: 'value={value}'
              content_type: application/x-www-form-urlencoded
              value_path: $.value
              trim_newline: true
              missing_value: none
              refusal_statuses: [503]
            """;

    @Test
    void releasedYamlKeysAreStillReadAndWritten() throws IOException {
        ReleasedNames keys = new ReleasedNames("released-topology.txt");
        keys.addJsonFields("store", roundTripYamlAndConvertToJson(STORE));
        keys.addJsonFields("program", roundTripYamlAndConvertToJson(PROGRAM));
        keys.assertNoneRemoved();
    }

    /** Covers the keys that are accepted but never written. */
    @ParameterizedTest
    @ValueSource(
            strings = {
                "{name: demo, nodes: 2, groups: 1, replicas: 1}",
                "{cluster: demo, nodes: [n1, n2], groups: [g1], replicas: 1}",
                "{cluster: demo, nodes: ['127.0.0.1:7101', '127.0.0.1:7102'], groups: [{name: g1, nodes: [n1]}]}",
                "{cluster: demo, nodes: [{name: n1}, {id: n2, address: '127.0.0.1:7102'}], groups: [{id: g1, members: [n1]}]}",
                "{cluster: demo, nodes: [{n1: {port: 7101}}, {n2: {}}], groups: {g1: {replicas: [n1]}}}",
                "{cluster: demo, nodes: {n1: 7101, n2: '127.0.0.1:7102'}, groups: {g1: {nodes: [n1]}}}"
            })
    void releasedShortFormsKeepTheirMeaning(String yaml) throws IOException {
        assertThat(roundTripYamlAndConvertToJson(yaml))
                .isEqualTo(
                        roundTripYamlAndConvertToJson("{cluster: demo, nodes: {n1: {}, n2: {}}, groups: {g1: [n1]}}"));
    }

    private static String roundTripYamlAndConvertToJson(String yaml) throws IOException {
        String written = Topology.parse("released.yaml", yaml).toYaml();
        return new YAMLMapper().readTree(written).toString();
    }
}
