import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.*;
import java.time.Duration;
import java.util.*;
import java.util.stream.*;
import javax.security.auth.callback.*;
import javax.security.auth.callback.Callback;
import javax.security.auth.login.AppConfigurationEntry;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.resource.*;
import org.apache.kafka.common.security.auth.AuthenticateCallbackHandler;
import org.apache.kafka.common.security.oauthbearer.*;
import org.apache.kafka.common.security.oauthbearer.internals.secured.BasicOAuthBearerToken;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.common.utils.*;

/** Runs operations with the Java client. See ../process_test.go for the protocol. */
public class Cases {
    public static class Request {
        public int id, millis;
        public Map<String, Object> config;
        public String[] words;
    }

    public static void main(String[] args) throws Exception {
        org.apache.log4j.Logger.getRootLogger().setLevel(org.apache.log4j.Level.OFF);
        PrintStream answers = System.out;
        System.setOut(System.err); // Kafka's tools print and exit
        Exit.setExitProcedure((code, message) -> { throw new IllegalStateException("exit code " + code); });
        var json = new ObjectMapper();
        var in = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = in.readLine()) != null; ) {
            Request r = json.readValue(line, Request.class);
            new Thread(() -> answers.println(r.id + " " + outcome(r).replace('\n', ' '))).start();
        }
        System.exit(0);
    }

    static String outcome(Request r) {
        try {
            Object v = run(r);
            if (v instanceof Collection) v = ((Collection<?>) v).stream().map(Object::toString).sorted().collect(Collectors.joining(" "));
            return "ok " + Objects.toString(v, "");
        } catch (Throwable e) {
            int code = -1;
            var causes = new StringJoiner(" <- ");
            for (; e != null; e = e.getCause()) {
                if (code == -1) code = Errors.forException(e).code();
                causes.add(e.toString());
            }
            return "error " + code + ": " + causes;
        }
    }

    static Object run(Request r) throws Exception {
        String[] w = r.words, rest = Arrays.copyOfRange(w, 1, w.length);
        Properties p = r.config.containsKey("file") ? Utils.loadProps((String) r.config.remove("file")) : new Properties();
        p.putAll(r.config);
        for (String key : List.of("request.timeout.ms", "default.api.timeout.ms", "max.block.ms")) p.put(key, r.millis);
        if (p.containsKey("token")) p.put("sasl.login.callback.handler.class", Credentials.class);
        if (p.containsKey("next.user")) p.put("sasl.client.callback.handler.class", Credentials.class);
        switch (w[0]) {
            case "ready": return null;
            case "kafka-configs": kafka.admin.ConfigCommand.main(rest); return null;
            case "kafka-acls": kafka.admin.AclCommand.main(rest); return null;
            case "produce": case "produce-idempotent": produce(p, w); return null;
            case "consume": return consume(p, w, Duration.ofMillis(r.millis));
            case "reauthenticate": p.put("retries", 0);
        }
        Admin admin = Admin.create(p);
        try {
            return administer(admin, w);
        } finally {
            admin.close(Duration.ZERO);
        }
    }

    static void produce(Properties p, String[] w) throws Exception {
        p.put("enable.idempotence", w[0].equals("produce-idempotent"));
        try (var producer = new KafkaProducer<>(p, new StringSerializer(), new StringSerializer())) {
            producer.send(new ProducerRecord<>(w[1], "hello")).get();
        }
    }

    static double metric(Admin admin, String name) {
        return admin.metrics().values().stream().filter(m -> m.metricName().name().equals(name))
            .mapToDouble(m -> (Double) m.metricValue()).sum();
    }

    static String consume(Properties p, String[] w, Duration limit) {
        p.put("auto.offset.reset", "earliest");
        p.put("enable.auto.commit", false);
        p.put("fetch.max.wait.ms", 50);
        if (w.length > 2) p.put("group.id", w[2]);
        try (var consumer = new KafkaConsumer<>(p, new StringDeserializer(), new StringDeserializer())) {
            if (w.length > 2) consumer.subscribe(List.of(w[1]));
            else consumer.assign(List.of(new TopicPartition(w[1], 0)));
            return consumer.poll(limit).iterator().next().value();
        }
    }

    static Object administer(Admin a, String[] w) throws Exception {
        String name = w.length > 1 ? w[1] : "";
        var names = List.of(name);
        var sha256 = ScramMechanism.SCRAM_SHA_256;
        switch (w[0]) {
            case "reauthenticate":
                while (metric(a, "successful-reauthentication-total") == 0) {
                    Thread.sleep(100);
                    a.describeTopics(names).allTopicNames().get();
                }
                return null;
            case "brokers": return a.describeCluster().nodes().get().size();
            case "topics": return a.listTopics().names().get();
            case "describe":
                return a.describeTopics(names, new DescribeTopicsOptions().includeAuthorizedOperations(true))
                    .allTopicNames().get().get(name).authorizedOperations();
            case "create": return a.createTopics(List.of(new NewTopic(name, 1, (short) 1))).all().get();
            case "delete": return a.deleteTopics(names).all().get();
            case "grow": return a.createPartitions(Map.of(name, NewPartitions.increaseTo(2))).all().get();
            case "config":
                var resource = new ConfigResource(ConfigResource.Type.valueOf(name), w[2]);
                return a.describeConfigs(List.of(resource)).all().get().get(resource).get(w[3]).value();
            case "elect": return a.electLeaders(ElectionType.PREFERRED, Set.of(new TopicPartition(name, 0))).all().get();
            case "moves": return a.listPartitionReassignments().reassignments().get().size();
            case "log-dirs": return a.describeLogDirs(List.of(1)).allDescriptions().get().get(1).size();
            case "groups": return a.listConsumerGroups().all().get().size();
            case "group": return a.describeConsumerGroups(names).all().get().keySet();
            case "transactions": return a.listTransactions().all().get().size();
            case "users": return a.describeUserScramCredentials().all().get().keySet();
            case "add-user":
                var info = new ScramCredentialInfo(sha256, Integer.parseInt(w[2]));
                return a.alterUserScramCredentials(List.of(new UserScramCredentialUpsertion(name, info, name + "-pw"))).all().get();
            case "delete-user": return a.alterUserScramCredentials(List.of(new UserScramCredentialDeletion(name, sha256))).all().get();
            case "ALLOW": case "DENY":
                var entry = new AccessControlEntry(name, w[2], AclOperation.valueOf(w[3]), AclPermissionType.valueOf(w[0]));
                var pattern = new ResourcePattern(ResourceType.valueOf(w[4]), w[6], PatternType.valueOf(w[5]));
                return a.createAcls(List.of(new AclBinding(pattern, entry))).all().get();
            case "acls": return format(a.describeAcls(matching(name)).values().get());
            case "delete-acls": return format(a.deleteAcls(List.of(matching(name))).all().get());
        }
        throw new IllegalArgumentException("unknown operation " + w[0]);
    }

    static AclBindingFilter matching(String topic) {
        return new AclBindingFilter(new ResourcePatternFilter(ResourceType.TOPIC, topic, PatternType.MATCH), AccessControlEntryFilter.ANY);
    }

    static List<String> format(Collection<AclBinding> acls) {
        return acls.stream().map(b -> b.entry().principal() + "@" + b.entry().host() + "/" + b.pattern().name()).collect(Collectors.toList());
    }

    /** Supplies a given token, or PLAIN credentials that change after the first two connections. */
    public static class Credentials implements AuthenticateCallbackHandler {
        Map<String, ?> config, options;
        int logins;

        public void configure(Map<String, ?> config, String mechanism, List<AppConfigurationEntry> entries) {
            this.config = config;
            options = entries.get(0).getOptions();
        }

        public void handle(Callback[] callbacks) throws UnsupportedCallbackException {
            String user = (String) (logins++ < 2 ? options.get("username") : config.get("next.user"));
            for (Callback c : callbacks) {
                if (c instanceof NameCallback) ((NameCallback) c).setName(user);
                else if (c instanceof PasswordCallback) ((PasswordCallback) c).setPassword((user + "-pw").toCharArray());
                else if (c instanceof OAuthBearerTokenCallback) ((OAuthBearerTokenCallback) c).token(
                    new BasicOAuthBearerToken((String) config.get("token"), Set.of(), System.currentTimeMillis() + 3600_000, "alice", null));
                else throw new UnsupportedCallbackException(c);
            }
        }

        public void close() {}
    }
}
