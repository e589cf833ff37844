// CuratorHeld SERVER PATH: like kazoo_held.py. It also leads a LeaderLatch, and prints when that changes.
import java.io.BufferedReader;
import java.io.InputStreamReader;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.api.CuratorWatcher;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.leader.LeaderLatchListener;
import org.apache.curator.retry.RetryNTimes;
import org.apache.zookeeper.CreateMode;

public class CuratorHeld {
    static void watch(CuratorFramework c, String path) throws Exception {
        CuratorWatcher again = event -> watch(c, path);
        System.out.println("data " + new String(c.getData().usingWatcher(again).forPath(path)));
    }

    public static void main(String[] args) throws Exception {
        CuratorFramework c = CuratorFrameworkFactory.builder().connectString(args[0]).ensembleTracker(false)
            .sessionTimeoutMs(30000).connectionTimeoutMs(30000).retryPolicy(new RetryNTimes(0, 0)).build();
        c.getConnectionStateListenable().addListener((client, state) -> System.out.println("state " + state));
        c.start();
        c.blockUntilConnected();
        LeaderLatch latch = new LeaderLatch(c, "/latch-" + args[0]);
        latch.addListener(new LeaderLatchListener() {
            public void isLeader() {}

            public void notLeader() {
                System.out.println("state NOT_LEADER");
            }
        });
        latch.start();
        latch.await();
        watch(c, args[1]);
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null;) {
            System.out.println("created " + c.create().withMode(CreateMode.EPHEMERAL).forPath(line));
        }
    }
}
