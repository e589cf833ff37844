import org.apache.zookeeper.server.quorum.QuorumPeerConfig;
import org.apache.zookeeper.server.quorum.flexible.QuorumVerifier;

/** Reads each zoo.cfg as Apache ZooKeeper does at startup, and prints its client port and its newest member list. */
public class ReadConfig {
    public static void main(String[] names) throws Exception {
        for (String name : names) {
            QuorumPeerConfig config = new QuorumPeerConfig();
            config.parse(name);
            QuorumVerifier list = config.getQuorumVerifier(), next = config.getLastSeenQuorumVerifier();
            if (next != null && next.getVersion() > list.getVersion()) list = next;
            System.out.println(config.getClientPortAddress().getPort() + " " + list.getAllMembers().size());
        }
    }
}
