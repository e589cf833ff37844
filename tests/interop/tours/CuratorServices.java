// CuratorServices SERVERS PATH: an instance of a service beside ours. The tests do not install Curator's
// ServiceDiscovery; its nodes are what its JSON library makes of these fields, and unknown ones are refused, as by its
// older versions. Ends without a word to the server when /said/go is there.
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.nodes.PersistentNode;
import org.apache.curator.retry.RetryOneTime;
import org.apache.zookeeper.CreateMode;

public class CuratorServices {
    public enum Type { DYNAMIC, STATIC, PERMANENT, DYNAMIC_SEQUENTIAL }

    public static class Instance {
        public String name, id, address;
        public Integer port, sslPort;
        @JsonTypeInfo(use = JsonTypeInfo.Id.CLASS, defaultImpl = Object.class)
        public Object payload;
        public long registrationTimeUTC;
        public Type serviceType;
        public Map<String, Object> uriSpec;
    }

    public static void main(String[] args) throws Exception {
        CuratorFramework c = CuratorFrameworkFactory.newClient(args[0], 6000, 60000, new RetryOneTime(100));
        c.start();
        ObjectMapper json = new ObjectMapper();
        for (String name : new TreeSet<>(c.getChildren().forPath(args[1]))) {
            Instance one = json.readValue(c.getData().forPath(args[1] + "/" + name), Instance.class);
            boolean recent = Math.abs(System.currentTimeMillis() - one.registrationTimeUTC) < 60000;
            System.out.println(String.join(" ", one.name, one.id, one.address, "" + one.port, "" + one.serviceType,
                "" + recent, one.payload instanceof Map ? "" + new TreeMap<>((Map<?, ?>) one.payload) : "" + one.payload));
        }
        Instance own = new Instance();
        own.name = "mail";
        own.id = "the-java";
        own.address = "10.0.0.9";
        own.port = 25;
        own.payload = new TreeMap<>(Map.of("zone", "b"));
        own.registrationTimeUTC = System.currentTimeMillis();
        own.serviceType = Type.DYNAMIC;
        new PersistentNode(c, CreateMode.EPHEMERAL, false, args[1] + "/" + own.id, json.writeValueAsBytes(own)).start();
        while (c.checkExists().forPath("/said/go") == null) Thread.sleep(50);
        System.out.println("done");
        Runtime.getRuntime().halt(0);
    }
}
