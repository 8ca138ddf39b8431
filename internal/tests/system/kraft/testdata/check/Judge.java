import java.util.*;
import kafka.server.*;
import kafka.zk.*;
import org.apache.kafka.common.config.types.Password;
import org.apache.kafka.common.protocol.MessageUtil;
import org.apache.kafka.common.utils.*;
import org.apache.kafka.image.*;
import org.apache.kafka.metadata.migration.*;
import org.apache.kafka.security.PasswordEncoder;

/** Prints a verdict of Kafka's own classes for each argument: "files FILE..." or "trees SECRET CONNECT...". */
public class Judge {
    public static void main(String[] args) {
        boolean files = args[0].equals("files");
        for (int i = files ? 1 : 2; i < args.length; i++) {
            System.out.println("verdict: " + (files ? file(args[i]) : tree(args[1], args[i])).replace('\n', ' '));
        }
    }

    static String file(String path) {
        try {
            KafkaConfig.fromProps(Utils.loadProps(path), false);
            return "accepted";
        } catch (Exception e) {
            return e.toString();
        }
    }

    /** Does what the migration driver does in ZK_MIGRATION and SYNC_KRAFT_TO_ZK. */
    static String tree(String secret, String connect) {
        KafkaConfig config = new KafkaConfig(Map.of("zookeeper.connect", connect, "zookeeper.connection.timeout.ms", "120000"), false);
        String failure = "cannot connect";
        try (KafkaZkClient zk = KafkaZkClient.createZkClient("judge", Time.SYSTEM, config, KafkaServer.zkClientConfigFromKafkaConfig(config, false))) {
            MigrationClient client = ZkMigrationClient.apply(zk, PasswordEncoder.encrypting(new Password(secret), null, "AES/CBC/PKCS5Padding", 128, 4096));
            ZkMigrationLeadershipState[] state = {client.getOrCreateMigrationRecoveryState(ZkMigrationLeadershipState.EMPTY)};
            state[0] = client.claimControllerLeadership(state[0].withNewKRaftController(3000, 1)).withKRaftMetadataOffsetAndEpoch(1, 1);

            failure = "dies";
            MetadataDelta delta = new MetadataDelta(MetadataImage.EMPTY);
            client.readAllMetadata(batch -> batch.forEach(record -> {
                MessageUtil.toVersionPrefixedBytes(record.version(), record.message());
                delta.replay(record.message());
            }), broker -> {});

            failure = "stuck";
            new KRaftMigrationZkWriter(client, System.err::println).handleSnapshot(delta.apply(MetadataProvenance.EMPTY),
                (type, message, operation) -> state[0] = operation.apply(state[0]));
            return "migrates";
        } catch (Exception e) {
            return failure + " " + e;
        }
    }
}
