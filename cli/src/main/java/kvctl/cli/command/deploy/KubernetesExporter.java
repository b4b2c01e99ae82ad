package kvctl.cli.command.deploy;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import kvctl.node.topology.Topology;
import kvctl.protocol.BuildInfo;

/**
 * Exports a cluster as a Kubernetes StatefulSet. Its pods have ordinal names, so the exported topology uses these as
 * node names, together with the host names that the headless service assigns.
 */
final class KubernetesExporter {
    /**
     * The image tag, derived from the release number. The tag "latest" is avoided because Kubernetes would pull it on
     * every start, which fails if the image was loaded by hand and is in no registry.
     */
    private static final String IMAGE_TAG = BuildInfo.CURRENT.version().replaceAll("[^A-Za-z0-9_.-]+", "-");

    private static final String MANIFEST_TEMPLATE = """
            # Cluster '%1$s', written by 'kvctl topology export --format k8s'. kustomization.yaml adds the topology and the secrets.
            apiVersion: v1
            kind: Service
            metadata:
              name: %2$s
              labels: { app: %2$s }
            spec:
              clusterIP: None
              publishNotReadyAddresses: true              # nodes must find each other to become ready
              selector: { app: %2$s }
              ports:
                - { name: kvctl, port: %3$d, targetPort: kvctl }
            ---
            apiVersion: policy/v1
            kind: PodDisruptionBudget
            metadata:
              name: %2$s
            spec:
              maxUnavailable: 1
              selector:
                matchLabels: { app: %2$s }
            ---
            apiVersion: apps/v1
            kind: StatefulSet
            metadata:
              name: %2$s
              labels: { app: %2$s }
            spec:
              serviceName: %2$s
              replicas: %4$d
              podManagementPolicy: Parallel               # a pod is ready only once its peers are running
              selector:
                matchLabels: { app: %2$s }
              template:
                metadata:
                  labels: { app: %2$s }
                spec:
                  automountServiceAccountToken: false
                  enableServiceLinks: false
                  terminationGracePeriodSeconds: 30
                  securityContext:
                    runAsNonRoot: true
                    runAsUser: 65532
                    runAsGroup: 65532
                    fsGroup: 65532
                    seccompProfile: { type: RuntimeDefault }
                  affinity:
                    podAntiAffinity:
                      preferredDuringSchedulingIgnoredDuringExecution:
                        - weight: 100
                          podAffinityTerm:
                            topologyKey: kubernetes.io/hostname
                            labelSelector:
                              matchLabels: { app: %2$s }
                  containers:
                    - name: kvctl
                      image: kvctl:%7$s
                      imagePullPolicy: IfNotPresent
                      env:
                        - name: KVCTL_NODE
                          valueFrom: { fieldRef: { fieldPath: metadata.name } }
                        - { name: KVCTL_CLUSTER, value: "localhost:%3$d" }
                        - { name: KVCTL_JAVA_OPTS, value: "%5$s" }
                      ports:
                        - { name: kvctl, containerPort: %3$d }
                      startupProbe:
                        httpGet: { path: /healthz, port: kvctl, scheme: HTTPS }
                        periodSeconds: 2
                        failureThreshold: 1800            # an hour: a node loads its data before it listens
                      livenessProbe:
                        httpGet: { path: /healthz, port: kvctl, scheme: HTTPS }
                        timeoutSeconds: 5
                        failureThreshold: 6
                      readinessProbe:
                        httpGet: { path: /readyz, port: kvctl, scheme: HTTPS }
                        periodSeconds: 5
                        timeoutSeconds: 5
                      resources:
                        requests: { cpu: 250m, memory: %6$dMi }
                        limits: { memory: %6$dMi }
                      securityContext:
                        allowPrivilegeEscalation: false
                        readOnlyRootFilesystem: true
                        capabilities: { drop: [ALL] }
                      volumeMounts:
                        - { name: data, mountPath: /data }
                        - { name: topology, mountPath: /etc/kvctl }
                        - { name: secrets, mountPath: /run/secrets, subPathExpr: "$(KVCTL_NODE)", readOnly: true }
                        - { name: tmp, mountPath: /tmp }
                  volumes:
                    - { name: topology, configMap: { name: %2$s-topology } }
                    - { name: tmp, emptyDir: {} }
                    - name: secrets
                      secret:
                        secretName: %2$s-secrets
                        defaultMode: 288                  # 0440
                        items:                            # one directory per pod; each mounts only its own
            %8$s
              volumeClaimTemplates:
                - metadata: { name: data }
                  spec:
                    accessModes: [ReadWriteOnce]
                    resources: { requests: { storage: 10Gi } }
            """;

    private static final String KUSTOMIZATION_TEMPLATE = """
            # First create certs/ with 'kvctl cluster certs -f topology.yaml', then run:
            #   kubectl apply -k .
            apiVersion: kustomize.config.k8s.io/v1beta1
            kind: Kustomization
            resources: [kvctl.yaml]
            images:
              - { name: kvctl, newName: kvctl, newTag: "%2$s" }   # built from this directory; add your registry
            configMapGenerator:
              - name: %1$s-topology
                files: [topology.yaml]
            secretGenerator:
              - name: %1$s-secrets
                files:
            """;

    private KubernetesExporter() {}

    static DeploymentBundle export(Topology source) {
        String name = DeploymentBundle.dnsLabel(source.cluster(), "kvctl");
        Topology.Node first = source.nodes().get(0);
        Topology topology = DeploymentBundle.toDeploymentTopology(source, node -> {
            String pod = name + "-" + (node.id() - 1);
            return new Topology.Node(node.id(), pod, pod + "." + name, first.port(), first.settings());
        });
        Map<String, String> files = new LinkedHashMap<>();
        files.put(
                "kvctl.yaml",
                MANIFEST_TEMPLATE.formatted(
                        source.cluster(),
                        name,
                        first.port(),
                        topology.nodes().size(),
                        DeploymentBundle.jvmOptions(first.settings()),
                        DeploymentBundle.memoryLimitMiB(first.settings()),
                        IMAGE_TAG,
                        renderSecretItems(topology)));
        StringBuilder kustomization = new StringBuilder(KUSTOMIZATION_TEMPLATE.formatted(name, IMAGE_TAG));
        DeploymentBundle.secretFileNames(topology)
                .forEach(file -> kustomization.append("      - certs/" + file + "\n"));
        files.put("kustomization.yaml", kustomization.toString());
        return DeploymentBundle.forContainers(
                topology,
                files,
                List.of(
                        "kvctl cluster certs -f DIR/topology.yaml",
                        "docker build -t kvctl:" + IMAGE_TAG + " DIR",
                        "load the image into kind or minikube, or push it and name its registry in DIR/kustomization.yaml",
                        "kubectl apply -k DIR",
                        "kubectl exec " + name + "-0 -- kvctl status"));
    }

    /**
     * Renders the items of the secret volume, with a separate directory for each node. All pods share one template and
     * therefore one secret volume, so only the mounted subdirectory can depend on the pod.
     */
    private static String renderSecretItems(Topology topology) {
        return topology.nodes().stream()
                .flatMap(node -> DeploymentBundle.secretFileNames(node.name()).stream()
                        .map(file -> "              - { key: %2$s, path: %1$s/%2$s }".formatted(node.name(), file)))
                .collect(Collectors.joining("\n"));
    }
}
