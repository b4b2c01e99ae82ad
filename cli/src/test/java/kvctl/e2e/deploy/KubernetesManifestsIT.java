package kvctl.e2e.deploy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import kvctl.e2e.KvctlRunner;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Applies the exported manifests to a Kubernetes API server on the loopback interface, which validates them and checks
 * them against the "restricted" Pod Security Standard. No pod runs. The test needs {@code etcd}, {@code kube-apiserver}
 * and {@code kubectl}, which conda-forge has as etcd, kubernetes-server and kubernetes-client.
 */
@Tag("soak")
@Timeout(value = 10, unit = TimeUnit.MINUTES)
final class KubernetesManifestsIT {
    /** The second export adds a node and raises the heap, so it also shows that no immutable field changes. */
    private static final String SCRIPT = """
            set -e
            cd "$KVCTL_HOME"
            printf 'cluster: team\\nnodes: 3\\n' >team.yaml
            "$KVCTL" topology export -f team.yaml --format k8s --namespace shop --out k8s
            "$KVCTL" cluster certs -f k8s/topology.yaml

            echo 'secret,admin,1,system:masters' >tokens.csv
            store=http://127.0.0.1:$PORT
            etcd --data-dir etcd --listen-client-urls $store --advertise-client-urls $store \\
              --listen-peer-urls http://127.0.0.1:$((PORT + 1)) >etcd.log 2>&1 &
            store_pid=$!
            kube-apiserver --etcd-servers $store --bind-address 127.0.0.1 --advertise-address 127.0.0.1 \\
              --secure-port $((PORT + 2)) --endpoint-reconciler-type none --cert-dir api --token-auth-file tokens.csv \\
              --service-account-issuer test --service-account-key-file k8s/certs/ca.pem \\
              --service-account-signing-key-file k8s/certs/ca-key.pem >api.log 2>&1 &
            api_pid=$!
            trap 'kill -KILL $api_pid $store_pid' EXIT
            k() {
              HOME=$PWD kubectl --kubeconfig /dev/null --server https://127.0.0.1:$((PORT + 2)) --token secret \\
                --certificate-authority api/apiserver.crt --warnings-as-errors "$@"
            }
            until k create namespace shop >/dev/null 2>&1; do kill -0 $api_pid || { tail -n 5 api.log; exit 1; }; sleep 1; done
            k label namespace shop pod-security.kubernetes.io/warn=restricted
            # The first manifest has the update strategy and the volume size of earlier releases.
            sed -i -e '/updateStrategy:/,+2d' -e 's/storage: 32Gi/storage: 10Gi/' k8s/kvctl.yaml
            k apply --validate=strict -k k8s

            sed -i -e 's/heap: 256MiB/heap: 512MiB/' \\
              -e 's/^controller:/  team-3: { host: team-3.team.shop.svc, port: 7101, added: true }\\n&/' k8s/topology.yaml
            "$KVCTL" cluster certs -f k8s/topology.yaml
            "$KVCTL" topology export -f k8s/topology.yaml --format k8s --existing --out new
            cp new/*.yaml k8s/
            k apply --validate=strict -k k8s
            k get -n shop statefulset team -o 'jsonpath=pods: {.spec.replicas} {.spec.updateStrategy.type}'
            """;

    @TempDir
    Path temp;

    @Test
    void apiServerAcceptsANewClusterAndItsGrowth() throws Exception {
        KvctlRunner kvctl = new KvctlRunner(temp.resolve("home"));
        Path probe = Files.writeString(
                temp.resolve("probe.sh"), "command -v etcd && command -v kube-apiserver && command -v kubectl");
        assumeTrue(kvctl.runScript(probe).code() == 0, "not tested: etcd, kube-apiserver or kubectl is missing");
        String output = kvctl.runScript(Files.writeString(temp.resolve("apply.sh"), SCRIPT))
                .assertSuccess()
                .out();
        assertThat(output)
                .contains("service/team-client created", "statefulset.apps/team configured", "pods: 4 OnDelete");
    }
}
