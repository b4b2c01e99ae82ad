package kvctl.ops.deploy;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import kvctl.node.topology.Topology;
import kvctl.text.Quoting;

/**
 * Exports a cluster as systemd services on the hosts that the topology names. All nodes share one template unit, whose
 * instance name is the node name.
 */
public final class SystemdExporter {
    static final String UNIT_FILE = "kvctl@.service";

    /** The directory in which systemd keeps the state directories of the unit, because it has a dynamic user. */
    private static final String DATA_MOUNT_POINT = "/var/lib/private/kvctl";

    private static final String COPY_CERTIFICATES = "install -m 444 -t /run/kvctl/%i /etc/kvctl/certs/ca.pem"
            + " /etc/kvctl/certs/%i.pem /etc/kvctl/certs/%i-key.pem";

    /**
     * The text of the unit file. It omits MemoryDenyWriteExecute, because the JVM's JIT compiler generates code at run
     * time. Before systemd 248, ExecStartPre fails in a unit that has both credentials and a mount namespace.
     */
    private static final String UNIT_TEMPLATE = """
            # A node of cluster '%1$s', written by 'kvctl topology export --format systemd'. On each machine with a node, put
            # the kvctl command into /usr/local/bin, and this file and topology.yaml into /etc/kvctl. From certs/, copy only the
            # files that this unit names: a machine needs only its own node's key. Then run, with the
            # name of the node on that machine:
            #
            #   systemctl link /etc/kvctl/kvctl@.service
            #   systemctl enable --now kvctl@%2$s
            #
            # To renew the node's certificate, replace it and its key in /etc/kvctl/certs, and run:
            #
            #   systemctl reload kvctl@%2$s
            #
            # The unit needs systemd 248 or later. After you change it, run 'systemctl daemon-reload'.
            #
            # The data is in %3$s, and /var/lib/kvctl contains only links to it. To use a data disk,
            # add it to /etc/fstab with the mount point %3$s, and run this before the first start:
            #
            #   install -d -m 700 /var/lib/private %3$s
            #   touch %3$s/NOT-MOUNTED
            #   systemctl daemon-reload
            #   mount %3$s
            [Unit]
            Description=kvctl node %%i of cluster %1$s
            Wants=network-online.target
            After=network-online.target
            RequiresMountsFor=%3$s/%%i
            # The data disk hides this file while it is mounted.
            AssertPathExists=!%3$s/NOT-MOUNTED
            # A disk at this path would stay empty. Mount it at %3$s instead.
            AssertPathIsMountPoint=!/var/lib/kvctl

            [Service]
            Type=notify
            NotifyAccess=all
            ExecStart=/usr/local/bin/kvctl node run --topology /etc/kvctl/topology.yaml --node %%i \\
                --data /var/lib/kvctl/%%i --tls /run/kvctl/%%i --tokens ${CREDENTIALS_DIRECTORY}
            # Credentials cannot change while a service runs, so root copies the certificates to a directory that only the
            # node can enter. The node cannot write there, and does not see the directories of other nodes.
            ExecStartPre=+%4$s
            ExecReload=+%4$s
            RuntimeDirectory=kvctl/%%i
            RuntimeDirectoryMode=0700
            ReadOnlyPaths=/run/kvctl/%%i
            TemporaryFileSystem=/run/kvctl:ro
            LoadCredential=admin.token:/etc/kvctl/certs/admin.token
            LoadCredential=data.token:/etc/kvctl/certs/data.token
            LoadCredential=read.token:/etc/kvctl/certs/read.token
            SetCredential=read.token:# This default makes the file optional.
            # A node exits with 0 after SIGHUP, which the hooks of certificate renewals often send.
            Restart=always
            RestartSec=2
            TimeoutStopSec=30
            LimitNOFILE=65536

            DynamicUser=yes
            StateDirectory=kvctl/%%i
            StateDirectoryMode=0700
            UMask=0077
            CapabilityBoundingSet=
            NoNewPrivileges=yes
            ProtectSystem=strict
            ProtectHome=yes
            PrivateTmp=yes
            PrivateDevices=yes
            ProtectClock=yes
            ProtectHostname=yes
            ProtectKernelLogs=yes
            ProtectKernelModules=yes
            ProtectKernelTunables=yes
            ProtectControlGroups=yes
            RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX AF_NETLINK
            RestrictNamespaces=yes
            RestrictRealtime=yes
            RestrictSUIDSGID=yes
            LockPersonality=yes
            SystemCallArchitectures=native
            SystemCallFilter=@system-service

            [Install]
            WantedBy=multi-user.target
            """;

    private SystemdExporter() {}

    /** Returns the files for a topology whose nodes already have their hosts. */
    public static DeploymentBundle render(Topology topology) {
        Topology.Node first = topology.present().get(0);
        Map<String, String> files = new LinkedHashMap<>();
        files.put(DeploymentBundle.TOPOLOGY_FILE, topology.toYaml());
        files.put(
                UNIT_FILE,
                UNIT_TEMPLATE.formatted(topology.cluster(), first.name(), DATA_MOUNT_POINT, COPY_CERTIFICATES));
        return new DeploymentBundle(files, false, dir -> listNextSteps(first, dir));
    }

    private static List<CharSequence> listNextSteps(Topology.Node first, String outputDir) {
        String dir = Quoting.quote(outputDir);
        List<CharSequence> steps = new ArrayList<>(List.of(
                DeploymentBundle.certsCommand(outputDir),
                "then do the following for each node on its machine, shown here for " + first.name() + " on "
                        + first.host() + ":",
                "  copy kvctl to /usr/local/bin, and " + dir + "/" + DeploymentBundle.TOPOLOGY_FILE + " and " + dir
                        + "/" + UNIT_FILE + " to /etc/kvctl",
                "  copy only these from " + dir + "/certs to /etc/kvctl/certs: "
                        + String.join(" ", DeploymentBundle.secretFileNames(first.name(), true)),
                "  if it has a data disk, mount that at " + DATA_MOUNT_POINT + ", as the top of the unit explains"));
        startCommands(first.name()).forEach(command -> steps.add("  " + command));
        return steps;
    }

    /** Returns the commands that install the unit and start a node, once its files are in {@code /etc/kvctl}. */
    public static List<String> startCommands(String node) {
        return List.of("systemctl link /etc/kvctl/" + UNIT_FILE, "systemctl enable --now kvctl@" + node);
    }
}
