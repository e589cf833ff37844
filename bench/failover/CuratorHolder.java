// Curator's lock holder; trial.py describes its arguments, input and output.
import java.util.Locale;
import java.util.Scanner;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryForever;
import org.apache.zookeeper.KeeperException;

public class CuratorHolder {
    private static void report(String event) {
        System.out.println(String.format(Locale.ROOT, "%.4f %s", System.nanoTime() / 1e9, event));
    }

    /** Returns a client whose server the trial has accepted. */
    private static CuratorFramework connect(String servers) throws Exception {
        Scanner input = new Scanner(System.in);
        while (true) {
            CuratorFramework client = CuratorFrameworkFactory.builder().connectString(servers).sessionTimeoutMs(30000)
                .retryPolicy(new RetryForever(100)).build();
            client.start();
            client.blockUntilConnected();
            System.out.println("0x" + Long.toHexString(client.getZookeeperClient().getZooKeeper().getSessionId()));
            if (input.nextLine().equals("keep")) {
                return client;
            }
            client.close();
        }
    }

    public static void main(String[] arguments) throws Exception {
        String path = arguments[1], workload = arguments[2];
        long intervalMs = Math.round(Double.parseDouble(arguments[3]) * 1000);
        CuratorFramework client = connect(arguments[0]);
        client.getConnectionStateListenable().addListener(
            (ignored, state) -> report(state.name().toLowerCase(Locale.ROOT)));
        new InterProcessMutex(client, path).acquire();
        InterProcessMutex other = new InterProcessMutex(client, path + "-other");
        while (true) {
            try {
                if (workload.equals("read")) {
                    client.getData().forPath(path);
                } else {
                    other.acquire();
                    other.release();
                }
                report("ok");
            } catch (KeeperException error) {
                report("failed " + error.code());
            }
            Thread.sleep(intervalMs);
        }
    }
}
