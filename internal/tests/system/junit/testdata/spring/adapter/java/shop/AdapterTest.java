package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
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
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.config.ConfigResource;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.core.annotation.AnnotationUtils;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.EmbeddedKafkaBrokerFactory;
import org.springframework.kafka.test.context.EmbeddedKafka;
import org.springframework.test.annotation.DirtiesContext;
import org.springframework.test.context.TestContextManager;
import org.springframework.test.context.junit.jupiter.SpringJUnitConfig;

/** Tests what only zkcontroller-spring does. The system property "port" names a free port. */
class AdapterTest {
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
    refused("brokerProperties", list("listeners=PLAINTEXT://localhost:2", "port=3"), "port=3");
    refused("brokerProperties", list("sasl.enabled.mechanisms=PLAIN"), "sasl.enabled.mechanisms");
    refused("brokerProperties", list("no.such.key=1"), "no.such.key");
  }

  @Test
  void portIsHonored() {
    int port = Integer.getInteger("port");
    for (Map<String, Object> attributes : List.<Map<String, Object>>of(Map.of("ports", new int[] {port}),
        Map.of("brokerProperties", list("listeners=PLAINTEXT://localhost:" + port, "port=" + port)))) {
      EmulatedKafkaBroker broker = start(attributes);
      broker.destroy();
      assertEquals("127.0.0.1:" + port, broker.getBrokersAsString());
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

  @SpringBootTest(classes = Shop.class)
  @KafkaCluster
  static class WithoutPerClass {}

  // Boot binds the property in its own way, which ExtensionTest does not cover.
  @Test
  void bootWarnsWithoutPerClass() {
    System.clearProperty("spring.kafka.bootstrap-servers");
    PrintStream err = System.err;
    ByteArrayOutputStream printed = new ByteArrayOutputStream();
    System.setErr(new PrintStream(printed, true));
    try { // the application's own address is no valid one, so its beans cannot start
      assertThrows(IllegalStateException.class,
          () -> new TestContextManager(WithoutPerClass.class).prepareTestInstance(new WithoutPerClass()));
    } finally {
      System.setErr(err);
    }
    assertTrue(printed.toString().contains("perClass = true"), printed.toString());
  }
}
