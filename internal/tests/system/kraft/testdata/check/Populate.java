import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.quota.*;
import org.apache.kafka.common.resource.*;
import org.apache.kafka.common.serialization.StringSerializer;

/** Makes broker 1 write every kind of znode that a migration copies. Arguments: a SASL address, and admin's password. */
public class Populate {
    public static void main(String[] args) throws Exception {
        String password = args[1];
        Map<String, Object> client = Map.of("bootstrap.servers", args[0], "security.protocol", "SASL_PLAINTEXT", "sasl.mechanism", "PLAIN",
            "sasl.jaas.config", "org.apache.kafka.common.security.plain.PlainLoginModule required username=admin password=" + password + ";");
        try (Admin admin = Admin.create(client); Producer<String, String> producer = new KafkaProducer<>(client, new StringSerializer(), new StringSerializer())) {
            List<NewTopic> topics = new ArrayList<>();
            for (String name : List.of("pay", "log")) {
                topics.add(new NewTopic(name, Map.of(0, List.of(1))).configs(Map.of("retention.ms", "86400000")));
            }
            admin.createTopics(topics).all().get();
            for (NewTopic topic : topics) {
                producer.send(new ProducerRecord<>(topic.name(), "record")).get();
            }
            for (String name : Arrays.asList("CN=Zo\u00eb *,O=a/b+100%", null)) {
                quota(admin, name, "producer_byte_rate", 1e12, "user");
                quota(admin, name, "request_percentage", 1.25e7, "client-id");
                quota(admin, name, "controller_mutation_rate", 10000.5, "user", "client-id");
            }
            quota(admin, "only-a-pair", "consumer_byte_rate", 1024, "user", "client-id");
            quota(admin, "127.0.0.1", "connection_creation_rate", 1000, "ip");
            for (ScramMechanism mechanism : List.of(ScramMechanism.SCRAM_SHA_256, ScramMechanism.SCRAM_SHA_512)) {
                admin.alterUserScramCredentials(List.of(new UserScramCredentialUpsertion("alice@x", new ScramCredentialInfo(mechanism, 4096), password))).all().get();
            }
            admin.createAcls(acls()).all().get();
            admin.createDelegationToken().delegationToken().get();
            set(admin, "1", "listener.name.other.ssl.key.password", password + "\u00e9\ud83d\udd11");
            set(admin, "", "log.retention.ms", "86400000");
        }
    }

    static void quota(Admin admin, String name, String key, double value, String... types) throws Exception {
        Map<String, String> entity = new HashMap<>();
        for (String type : types) {
            entity.put(type, name);
        }
        admin.alterClientQuotas(List.of(new ClientQuotaAlteration(new ClientQuotaEntity(entity), List.of(new ClientQuotaAlteration.Op(key, value))))).all().get();
    }

    static void set(Admin admin, String broker, String key, String value) throws Exception {
        admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.BROKER, broker),
            List.of(new AlterConfigOp(new ConfigEntry(key, value), AlterConfigOp.OpType.SET)))).all().get();
    }

    static List<AclBinding> acls() {
        List<AclBinding> all = new ArrayList<>();
        for (ResourceType type : EnumSet.complementOf(EnumSet.of(ResourceType.UNKNOWN, ResourceType.ANY))) {
            for (AclOperation operation : EnumSet.complementOf(EnumSet.of(AclOperation.UNKNOWN, AclOperation.ANY))) {
                all.add(new AclBinding(new ResourcePattern(type, "kafka-cluster", PatternType.LITERAL), new AccessControlEntry("User:*", "*", operation, AclPermissionType.ALLOW)));
                all.add(new AclBinding(new ResourcePattern(type, "kafka-cluster", PatternType.PREFIXED), new AccessControlEntry("Group:a:b", "::1", operation, AclPermissionType.DENY)));
            }
        }
        return all;
    }
}
