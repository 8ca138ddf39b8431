package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.zkcontroller.ClusterException;
import io.github.zkcontroller.KafkaCluster;
import io.github.zkcontroller.spring.EmulatedKafkaBroker;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.TopicExistsException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.core.annotation.AnnotationUtils;
import org.springframework.kafka.core.ProducerFactory;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.EmbeddedKafkaBrokerFactory;
import org.springframework.kafka.test.context.EmbeddedKafka;
import org.springframework.kafka.test.utils.KafkaTestUtils;
import org.springframework.test.annotation.DirtiesContext;
import org.springframework.test.context.TestContextManager;
import org.springframework.test.context.junit.jupiter.SpringJUnitConfig;

/** Tests what only zkcontroller-spring does. The system property "port" names the first of four free ports. */
class AdapterTest {
  private static final int PORT = Integer.getInteger("port");

  private static EmulatedKafkaBroker start(Map<String, Object> attributes) {
    EmbeddedKafka annotation = AnnotationUtils.synthesizeAnnotation(new HashMap<>(attributes), EmbeddedKafka.class, null);
    return (EmulatedKafkaBroker) EmbeddedKafkaBrokerFactory.create(annotation, text -> text.replace("${wanted}", "2"));
  }

  private static String[] list(String... entries) {
    return entries;
  }

  private static void refused(String attribute, Object value, String detail) {
    String message = assertThrows(IllegalStateException.class, () -> start(Map.of(attribute, value))).getMessage();
    assertTrue(message.contains(attribute) && message.contains(detail), message);
  }

  @AfterEach
  void noClusterIsLeft() {
    assertEquals(0, ProcessHandle.current().children().count());
  }

  @Test
  void refusalNamesTheAttribute() {
    refused("count", 0, "less than 1");
    refused("ports", new int[] {1, 2}, "[1, 2]");
    refused("topics", list("a:b"), "a:b");
    refused("brokerPropertiesLocation", "classpath:missing", "does not exist");
    refused("brokerProperties", list("listeners=SASL_PLAINTEXT://localhost:0"), "SASL_PLAINTEXT");
    refused("brokerProperties", list("advertised.listeners=PLAINTEXT://localhost:2", "listeners=PLAINTEXT://localhost:3"), "localhost:3");
    refused("brokerProperties", list("listener.security.protocol.map=CONTROLLER:PLAINTEXT,EXTERNAL:SASL_PLAINTEXT"), "protocol.map");
    refused("brokerProperties", list("min.insync.replicas=many"), "min.insync.replicas");
  }

  /** Returns what is printed to standard error meanwhile. */
  private static String printedBy(Runnable work) {
    PrintStream err = System.err;
    ByteArrayOutputStream printed = new ByteArrayOutputStream();
    System.setErr(new PrintStream(printed, true));
    try {
      work.run();
    } finally {
      System.setErr(err);
    }
    return printed.toString();
  }

  @Test
  void keysThatKafkaIgnoresOnlyWarn() {
    String[] keys = list("offset.storage.replication.factor=1", "share.coordinator.state.topic.replication.factor=1",
        "sasl.enabled.mechanisms=PLAIN", "security.protocol=PLAINTEXT", "listener.security.protocol.map=PLAINTEXT:PLAINTEXT, SSL:SSL");
    String printed = printedBy(() -> start(Map.of("brokerProperties", keys)).destroy());
    for (String key : keys) {
      assertTrue(printed.contains(key.split("=")[0]), printed);
    }
  }

  private static Map<String, Object> listenOn(int port) {
    return Map.of("brokerProperties", list("listeners=PLAINTEXT://localhost:" + port, "port=" + port));
  }

  /** Starts a cluster beside one that listens on the first port, and returns its addresses. */
  private static String besideAnother(Map<String, Object> attributes) {
    EmulatedKafkaBroker other = start(listenOn(PORT));
    try {
      EmulatedKafkaBroker broker = start(attributes);
      broker.destroy();
      return broker.getBrokersAsString();
    } finally {
      other.destroy();
    }
  }

  @Test
  void clusterTakesOnlyThePortsThatItNames() {
    assertEquals("127.0.0.1:" + (PORT + 1), besideAnother(listenOn(PORT + 1)));
    assertEquals("127.0.0.1:" + (PORT + 3) + ",127.0.0.1:" + (PORT + 1), besideAnother(Map.of("count", 2, "ports", new int[] {PORT + 3, PORT + 1})));
    assertEquals("127.0.0.1:" + (PORT + 1), besideAnother(Map.of("brokerProperties", list("listeners=PLAINTEXT://:" + (PORT + 1), "port=" + PORT))));
  }

  @Test
  void takenPortFailsOnlyIfSpringWouldUseIt() {
    assertThrows(IllegalStateException.class, () -> besideAnother(listenOn(PORT)));
    assertNotEquals("127.0.0.1:" + PORT, besideAnother(Map.of("brokerProperties", list("port=" + PORT))));
    assertNotEquals("127.0.0.1:" + PORT, besideAnother(Map.of("ports", new int[] {PORT}, "kraft", true)));
    if (AnnotationUtils.getDefaultValue(EmbeddedKafka.class, "kraft") != null) { // a release that has ZooKeeper
      assertThrows(IllegalStateException.class, () -> besideAnother(Map.of("ports", new int[] {PORT})));
      assertThrows(IllegalStateException.class, () -> besideAnother(Map.of("zookeeperPort", PORT)));
      besideAnother(Map.of("zookeeperPort", PORT, "kraft", true));
    }
  }

  @Test
  void takenListenerOfKRaftFailsUnlessKafkaOverwritesIt() {
    Map<String, Object> attributes = new HashMap<>(listenOn(PORT));
    attributes.put("kraft", true);
    if (System.getProperty("kafka.version", "").startsWith("3.7.")) {
      assertNotEquals("127.0.0.1:" + PORT, besideAnother(attributes));
    } else {
      assertThrows(IllegalStateException.class, () -> besideAnother(attributes));
    }
  }

  @Test
  void portIsHonored() {
    for (Map<String, Object> attributes : List.<Map<String, Object>>of(Map.of("ports", new int[] {PORT}),
        listenOn(PORT), Map.of("brokerProperties", list("port=" + PORT)))) {
      EmulatedKafkaBroker broker = start(attributes);
      broker.destroy();
      assertEquals("127.0.0.1:" + PORT, broker.getBrokersAsString());
    }
  }

  @Test
  void settingsReachTheBrokers() throws Exception {
    EmulatedKafkaBroker broker = start(Map.of("count", 3, "partitions", 4, "topics", list("t${wanted}"),
        "brokerPropertiesLocation", "classpath:broker.properties", "brokerProperties", list("", "message.max.bytes: ${wanted}000")));
    try (Admin admin = Admin.create(Map.of("bootstrap.servers", broker.getBrokersAsString()))) {
      assertEquals(3, broker.cluster().isr("t2", 3).size());
      var first = new ConfigResource(ConfigResource.Type.BROKER, "1");
      var config = admin.describeConfigs(List.of(first)).all().get().get(first);
      Map.of("min.insync.replicas", "2", "message.max.bytes", "2000", "num.partitions", "4")
          .forEach((key, value) -> assertEquals(value, config.get(key).value(), key));
    } finally {
      broker.destroy();
    }
  }

  @Test
  void zooKeeperHasItsProperty() {
    EmulatedKafkaBroker broker = start(Map.of());
    broker.destroy();
    assertEquals(broker.cluster().zookeeper(), System.getProperty("spring.embedded.zookeeper.connect"));
  }

  @Test
  void runningClusterRefusesSettings() {
    EmulatedKafkaBroker broker = start(Map.of());
    try {
      assertThrows(IllegalStateException.class, () -> broker.brokerProperties(Map.of()));
      assertThrows(IllegalStateException.class, () -> broker.brokerListProperty("brokers"));
      assertThrows(IllegalStateException.class, () -> broker.kafkaPorts(PORT));
    } finally {
      broker.destroy();
    }
  }

  private static NewTopic topic(String name) {
    return new NewTopic(name, 1, (short) 1);
  }

  @Test
  void addedTopicsOfTheApplicationAreListed() {
    EmulatedKafkaBroker broker = start(Map.of());
    try (var consumer = new KafkaConsumer<Integer, String>(KafkaTestUtils.consumerProps(broker.getBrokersAsString(), "test", "false"))) {
      List.of("bills", "taxes", "fees", "other").forEach(name -> broker.cluster().createTopic(name, 1, 1));
      for (int round = 0; round < 2; round++) { // as in a @BeforeEach
        assertInstanceOf(TopicExistsException.class, broker.addTopicsWithResults("bills").get("bills").getCause());
        assertInstanceOf(TopicExistsException.class, broker.addTopicsWithResults(topic("taxes")).get("taxes").getCause());
        assertThrows(KafkaException.class, () -> broker.addTopics(topic("fees")));
      }
      assertThrows(KafkaException.class, () -> broker.addTopics(topic("invalid").configs(Map.of("retention.ms", "7d"))));
      assertEquals(Set.of("bills", "taxes", "fees"), broker.getTopics());
      broker.consumeFromAllEmbeddedTopics(consumer);
      assertEquals(3, consumer.assignment().size());
    } finally {
      broker.destroy();
    }
  }

  @SpringJUnitConfig(Object.class)
  @EmbeddedKafka
  static class First {
    @Autowired EmbeddedKafkaBroker broker;
  }

  @DirtiesContext
  static class Last extends First {}

  @Test
  void clusterLivesAsLongAsTheContext() throws Exception {
    List<EmbeddedKafkaBroker> seen = new ArrayList<>();
    for (First test : List.of(new First(), new Last())) {
      var spring = new TestContextManager(test.getClass());
      spring.prepareTestInstance(test);
      ((EmulatedKafkaBroker) test.broker).cluster().timeline(); // throws if it is closed
      seen.add(test.broker);
      spring.afterTestClass();
    }
    assertEquals(seen.get(0), seen.get(1));
    assertThrows(ClusterException.class, ((EmulatedKafkaBroker) seen.get(0)).cluster()::timeline);
  }

  // The Go test looks for the warning in Maven's output.
  @Test
  void faultHitsNothing() {
    EmulatedKafkaBroker broker = start(Map.of());
    broker.cluster().loseAnswer("EndTxn");
    broker.destroy();
  }

  @SpringBootTest(classes = Shop.class, properties = "spring.kafka.listener.auto-startup=false")
  @KafkaCluster
  static class WithoutPerClass {
    @Autowired ProducerFactory<?, ?> producers;
  }

  // Boot binds the properties in its own way, which ExtensionTest does not cover.
  @Test
  void bootStartsWithoutPerClassButCannotConnect() throws Exception {
    var test = new WithoutPerClass();
    new TestContextManager(WithoutPerClass.class).prepareTestInstance(test);
    assertEquals(List.of("KafkaCluster-needs-perClass-true.invalid:9092"), test.producers.getConfigurationProperties().get("bootstrap.servers"));
  }
}
