import java.io.File;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;

/**
 * Usage: StartEach CLASS_PATH (DIR PORT)...
 *
 * Runs Apache ZooKeeper's main class on each DIR/zoo.cfg, with a class loader and system properties of its own.
 * If the server answers `conf` at PORT, writes the answer to DIR/apache.conf. The servers end with this process.
 */
public class StartEach {
    private static final long PATIENCE_NS = 30_000_000_000L;

    public static void main(String[] arguments) throws Exception {
        List<URL> jars = new ArrayList<>();
        for (String entry : arguments[0].split(":")) {
            File[] files = entry.endsWith("*") ? new File(entry).getParentFile().listFiles() : new File[] { new File(entry) };
            for (File file : files) jars.add(file.toURI().toURL());
        }
        Properties initial = System.getProperties();
        for (int i = 1; i < arguments.length; i += 2) {
            System.setProperties((Properties) initial.clone());
            ClassLoader loader = new URLClassLoader(jars.toArray(new URL[0]), ClassLoader.getPlatformClassLoader());
            AtomicBoolean ended = start(loader, arguments[i] + "/zoo.cfg");
            String conf = waitForConf(Integer.parseInt(arguments[i + 1]), ended);
            if (conf != null) Files.writeString(Path.of(arguments[i], "apache.conf"), conf);
            System.out.println("done " + arguments[i] + ".");
        }
        Runtime.getRuntime().halt(0);
    }

    private static AtomicBoolean start(ClassLoader loader, String config) {
        AtomicBoolean ended = new AtomicBoolean();
        Consumer<Integer> exit = code -> ended.set(true);
        Thread thread = new Thread(() -> {
            try {
                loader.loadClass("org.apache.zookeeper.util.ServiceUtils")
                    .getMethod("setSystemExitProcedure", Consumer.class).invoke(null, exit);
                loader.loadClass("org.apache.zookeeper.server.quorum.QuorumPeerMain")
                    .getMethod("main", String[].class).invoke(null, (Object) new String[] { config });
            } catch (ReflectiveOperationException error) {
                error.printStackTrace();
            }
            ended.set(true);
        });
        thread.setContextClassLoader(loader);
        thread.start();
        return ended;
    }

    private static String waitForConf(int port, AtomicBoolean ended) throws InterruptedException {
        long start = System.nanoTime();
        while (!ended.get() && System.nanoTime() - start < PATIENCE_NS) {
            try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port)) {
                socket.setSoTimeout(3000);
                socket.getOutputStream().write("conf".getBytes());
                String answer = new String(socket.getInputStream().readAllBytes(), "UTF-8");
                if (!answer.isEmpty() && !answer.contains("not currently serving")) return answer;
            } catch (IOException notListening) {
                // The server is still starting.
            }
            Thread.sleep(20);
        }
        return null;
    }
}
