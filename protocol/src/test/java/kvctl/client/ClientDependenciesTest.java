package kvctl.client;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.reflect.Method;
import java.net.URL;
import java.net.URLClassLoader;
import org.junit.jupiter.api.Test;

/** Checks that the client runs without any third-party libraries on the class path. */
class ClientDependenciesTest {
    /**
     * Short-lived CLI commands must not load Netty, so this test runs the client in a class loader that cannot find it.
     */
    @Test
    void clientWorksWithoutNetty() throws Exception {
        FakeCluster cluster = new FakeCluster(4, 1);
        URL[] path = {codeSourceOf(KvClient.class)};
        try (FakeSocketNode node = new FakeSocketNode(cluster, 1, 0);
                URLClassLoader loader = new URLClassLoader(path, ClassLoader.getPlatformClassLoader())) {
            cluster.ports.put(1, node.port());
            Class<?> type = loader.loadClass("kvctl.client.KvClient");
            Object client = type.getMethod("connect", String[].class)
                    .invoke(null, (Object) new String[] {"127.0.0.1:" + node.port()});
            type.getMethod("put", String.class, String.class).invoke(client, "a", "1");
            Method get = type.getMethod("get", String.class);
            assertThat(get.invoke(client, "a")).isEqualTo("1");
            type.getMethod("close").invoke(client);
        }
    }

    private static URL codeSourceOf(Class<?> type) {
        return type.getProtectionDomain().getCodeSource().getLocation();
    }
}
