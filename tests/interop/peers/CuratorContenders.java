// Many Curator sessions that contend for LeaderLatches. membership/contenders.py describes the input and the output.
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.imps.CuratorFrameworkState;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.leader.LeaderLatchListener;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.RetryForever;
import org.apache.zookeeper.KeeperException;

public class CuratorContenders {
    static final long STEP_MS = 20, MS = 1000000;

    static synchronized void report(String text) {
        System.out.println(System.nanoTime() + " " + text);
    }

    static void acquire(CuratorFramework c, String name, String path) throws Exception {
        LeaderLatch latch = new LeaderLatch(c, path);
        // Without an executor, the listener runs in the call that changes hasLeadership().
        latch.addListener(new LeaderLatchListener() {
            public void isLeader() {
                report("holds " + name + " " + path);
            }

            public void notLeader() {
                report("lost " + name + " " + path);
            }
        });
        // After LOST, Curator 5.4 takes its old session's node for its own, and never notices when that node is deleted
        // (CURATOR-696). No server can prevent that, so a latch ends with its session.
        c.getConnectionStateListenable().addListener((client, state) -> {
            if (state != ConnectionState.LOST || latch.getState() != LeaderLatch.State.STARTED) return;
            report("expired " + name);
            try {
                latch.close(LeaderLatch.CloseMode.NOTIFY_LEADER);
            } catch (IOException error) {
                error.printStackTrace();
            }
        });
        latch.start();
    }

    static Void read(CuratorFramework c, long delay, long interval, boolean pipelined) throws Exception {
        AtomicInteger inFlight = new AtomicInteger();
        for (Thread.sleep(delay); c.getState() == CuratorFrameworkState.STARTED; Thread.sleep(interval)) {
            if (c.getZookeeperClient().isConnected() && (pipelined || inFlight.get() == 0)) {
                inFlight.incrementAndGet();
                c.getZookeeperClient().getZooKeeper()
                    .exists("/", false, (code, path, context, stat) -> inFlight.decrementAndGet(), null);
            }
        }
        return null;
    }

    static Void write(CuratorFramework c, String name, long interval) throws Exception {
        for (; c.getState() == CuratorFrameworkState.STARTED; Thread.sleep(interval)) {
            try {
                c.getZookeeperClient().getZooKeeper().setData("/", new byte[0], -1);
                report("wrote " + name);
            } catch (KeeperException error) {
                // The next write shows when the client is served again.
            }
        }
        return null;
    }

    static Void reportStalls() throws Exception {
        for (long last = System.nanoTime();;) {
            Thread.sleep(STEP_MS);
            long now = System.nanoTime(), late = now - last - STEP_MS * MS;
            if (late > STEP_MS * MS) report("stalled " + late);
            last = now;
        }
    }

    public static void main(String[] args) throws Exception {
        Thread.currentThread().setUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            System.exit(1);
        });
        ExecutorService threads = Executors.newCachedThreadPool();
        threads.submit((Callable<Void>) CuratorContenders::reportStalls);
        Map<String, CuratorFramework> sessions = new HashMap<>();
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null;) {
            String[] words = line.split(" ");
            String name = words[1];
            CuratorFramework c = sessions.get(name);
            switch (words[0]) {
                case "open" -> {
                    sessions.put(name, CuratorFrameworkFactory.builder().connectString(words[2]).ensembleTracker(false)
                        .sessionTimeoutMs(Integer.parseInt(words[3])).retryPolicy(new RetryForever(100)).build());
                    sessions.get(name).start();
                }
                case "acquire" -> acquire(c, name, words[2]);
                case "read" -> threads.submit(
                    () -> read(c, Long.parseLong(words[2]), Long.parseLong(words[3]), words[4].equals("pipelined")));
                case "write" -> threads.submit(() -> write(c, name, Long.parseLong(words[2])));
                case "close" -> threads.execute(sessions.remove(name)::close);
                case "echo" -> report("echo " + name);
                default -> throw new IllegalArgumentException(line);
            }
        }
        System.exit(0);
    }
}
