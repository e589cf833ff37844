// Curator's worker, with a thread for each task; bench/reporting/contention.py describes its input and output.
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.atomic.AtomicValue;
import org.apache.curator.framework.recipes.atomic.DistributedAtomicLong;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.recipes.queue.DistributedQueue;
import org.apache.curator.framework.recipes.queue.QueueBuilder;
import org.apache.curator.framework.recipes.queue.QueueConsumer;
import org.apache.curator.framework.recipes.queue.QueueSerializer;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.BoundedExponentialBackoffRetry;
import org.apache.curator.retry.RetryOneTime;

/** One round. */
public class CuratorWorker implements QueueConsumer<Long>, QueueSerializer<Long> {
    private final List<CuratorFramework> clients; // one, or for a lock one for each task
    private final CuratorFramework client;
    private final int tasks;
    private final long lastItem;
    private volatile double deadline;
    private final double start = now();
    private final ThreadLocal<Double> waitingSince = ThreadLocal.withInitial(() -> start);
    private final StringBuffer calls = new StringBuffer();
    private final ExecutorService pool;
    private final CountDownLatch running;
    private final Semaphore closed = new Semaphore(0);

    private CuratorWorker(List<CuratorFramework> clients, int tasks, double deadline, long lastItem) {
        this.clients = clients;
        client = clients.get(0);
        this.tasks = tasks;
        this.deadline = deadline;
        this.lastItem = lastItem;
        pool = Executors.newFixedThreadPool(tasks);
        running = new CountDownLatch(tasks);
    }

    private static double now() {
        return System.nanoTime() / 1e9;
    }

    /** Records a call of this thread that ends now. */
    private void record(long value) {
        double time = now();
        calls.append(waitingSince.get() + " " + time + " " + value + " ");
        waitingSince.set(time);
    }

    @Override
    public byte[] serialize(Long item) {
        return item.toString().getBytes(StandardCharsets.US_ASCII);
    }

    @Override
    public Long deserialize(byte[] bytes) {
        return Long.valueOf(new String(bytes, StandardCharsets.US_ASCII));
    }

    @Override
    public void stateChanged(CuratorFramework ignored, ConnectionState state) {}

    /**
     * Closing a queue can interrupt an acknowledgement. So after the round each thread blocks on its next item, which
     * proves that it has acknowledged the earlier ones, and leaves that item in the queue.
     */
    @Override
    public void consumeMessage(Long item) {
        if (now() >= deadline) {
            record(0);
            running.countDown();
            closed.acquireUninterruptibly();
            return;
        }
        record(item);
        if (item > lastItem) {
            deadline = 0;
        }
    }

    /** Runs one queue with a thread pool, or a queue for each task. */
    private void consume(boolean isShared) throws Exception {
        List<DistributedQueue<Long>> queues = new ArrayList<>();
        for (int i = 0; i < (isShared ? 1 : tasks); i++) {
            QueueBuilder<Long> builder = QueueBuilder.builder(client, this, this, "/queue").lockPath("/queue-claims");
            queues.add((isShared ? builder.executor(pool) : builder).buildQueue());
            queues.get(i).start();
        }
        running.await();
        for (DistributedQueue<Long> queue : queues) {
            queue.close();
        }
    }

    private void add() throws Exception {
        DistributedAtomicLong counter =
            new DistributedAtomicLong(client, "/counter", new BoundedExponentialBackoffRetry(1, 100, 29));
        Callable<Void> task = () -> {
            do {
                AtomicValue<Long> result;
                do {
                    result = counter.increment();
                } while (!result.succeeded());
                record(result.postValue());
            } while (now() < deadline);
            return null;
        };
        runAll(Collections.nCopies(tasks, task));
    }

    private Void lock(CuratorFramework own) throws Exception {
        InterProcessMutex lock = new InterProcessMutex(own, "/lock");
        do {
            lock.acquire();
            lock.release();
            record(1);
        } while (now() < deadline);
        return null;
    }

    private void runAll(List<Callable<Void>> all) throws Exception {
        for (Future<Void> future : pool.invokeAll(all)) {
            future.get();
        }
    }

    private String run(String style) throws Exception {
        if (style.equals("add")) {
            add();
        } else if (style.equals("lock")) {
            runAll(clients.stream().<Callable<Void>>map(own -> () -> lock(own)).toList());
        } else {
            consume(style.equals("each"));
        }
        pool.shutdownNow();
        List<Thread> closers = clients.stream().map(own -> new Thread(own::close)).toList(); // each sleeps for 0.1 s
        closers.forEach(Thread::start);
        for (Thread closer : closers) {
            closer.join();
        }
        closed.release(tasks);
        return calls.toString();
    }

    public static void main(String[] arguments) {
        try (BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8))) {
            for (String line; (line = input.readLine()) != null;) {
                String[] words = line.split(" ");
                int tasks = Integer.parseInt(words[2]);
                List<CuratorFramework> clients = new ArrayList<>();
                for (int i = 0; i < (words[1].equals("lock") ? tasks : 1); i++) {
                    clients.add(CuratorFrameworkFactory.newClient("127.0.0.1:" + words[0], 40000, 15000,
                        new RetryOneTime(100)));
                    clients.get(i).start();
                    clients.get(i).blockUntilConnected();
                }
                System.out.println("ready");
                String[] limits = input.readLine().split(" ");
                System.out.println(new CuratorWorker(clients, tasks, Double.parseDouble(limits[0]),
                    Long.parseLong(limits[1])).run(words[1]));
            }
        } catch (Exception failure) {
            failure.printStackTrace();
            System.exit(1); // other threads would keep the JVM alive
        }
    }
}
