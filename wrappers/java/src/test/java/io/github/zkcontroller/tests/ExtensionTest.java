package io.github.zkcontroller.tests;

import static io.github.zkcontroller.tests.ClusterTest.assertContains;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotSame;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.fail;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.github.zkcontroller.Cluster;
import io.github.zkcontroller.KafkaCluster;
import io.github.zkcontroller.Only;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;
import org.junit.platform.launcher.listeners.SummaryGeneratingListener;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.ApplicationContextInitializer;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.env.MapPropertySource;
import org.springframework.test.annotation.DirtiesContext;
import org.springframework.test.context.TestPropertySource;
import org.springframework.test.context.junit.jupiter.SpringJUnitConfig;

/** Runs the static classes below as a user's tests, and checks their results and output. */
class ExtensionTest {
  private static final String PROPERTY = "spring.kafka.bootstrap-servers";
  private static final String PRODUCER = "spring.kafka.producer.bootstrap-servers";
  private static final String NO_CLUSTER = "KafkaCluster-needs-perClass-true.invalid:9092";

  /** Returns the messages of the failures, and then standard error. */
  static String run(int passed, int failed, Class<?>... classes) {
    var request = LauncherDiscoveryRequestBuilder.request().configurationParameters(Map.of(
        "junit.jupiter.execution.parallel.enabled", "true",
        "junit.jupiter.execution.parallel.config.executor-service", "fork_join_pool", // the default; if unset, JUnit logs a hint
        "junit.jupiter.execution.parallel.config.strategy", "fixed",
        "junit.jupiter.execution.parallel.config.fixed.parallelism", "4"));
    for (Class<?> c : classes) {
      request.selectors(DiscoverySelectors.selectClass(c));
    }
    var listener = new SummaryGeneratingListener();
    var errors = new ByteArrayOutputStream();
    PrintStream original = System.err;
    System.setErr(new PrintStream(errors, true, UTF_8));
    try {
      LauncherFactory.create().execute(request.build(), listener);
    } finally {
      System.setErr(original);
    }
    var summary = listener.getSummary();
    var text = new StringBuilder();
    for (var failure : summary.getFailures()) {
      for (Throwable cause = failure.getException(); cause != null; cause = cause.getCause()) {
        text.append(cause.getMessage()).append('\n');
      }
    }
    text.append(errors.toString(UTF_8));
    assertEquals(passed + " passed, " + failed + " failed",
        summary.getTestsSucceededCount() + " passed, " + summary.getTotalFailureCount() + " failed", text::toString);
    assertEquals(0, ProcessHandle.current().children().count(), "processes left");
    return text.toString();
  }

  @AfterEach
  void propertyIsUnsetAgain() {
    assertNull(System.getProperty(PROPERTY));
  }

  @KafkaCluster(brokers = 1)
  @Execution(ExecutionMode.CONCURRENT)
  static class Parallel {
    static final CyclicBarrier TOGETHER = new CyclicBarrier(3);
    static final Set<String> SEEN = ConcurrentHashMap.newKeySet();
    Cluster prepared;

    @BeforeEach
    void prepare(Cluster kafka) {
      prepared = kafka;
    }

    @RepeatedTest(3)
    void own(Cluster kafka) throws Exception {
      assertSame(prepared, kafka);
      SEEN.add(kafka.bootstrapServers());
      TOGETHER.await(ClusterTest.PATIENCE.toSeconds(), TimeUnit.SECONDS);
    }
  }

  @Test
  void parallelTestsHaveOwnClustersAndRestoreTheProperty() {
    System.setProperty(PROPERTY, "before");
    run(3, 0, Parallel.class);
    assertEquals("before", System.clearProperty(PROPERTY));
    assertEquals(3, Parallel.SEEN.size());
  }

  @KafkaCluster(perClass = true)
  abstract static class Base {}

  static class Shared extends Base {
    static Cluster shared;

    Shared(Cluster kafka) {
      assertSame(shared, kafka);
    }

    @BeforeAll
    static void keep(Cluster kafka) {
      shared = kafka;
    }

    @Test
    @KafkaCluster(brokers = 1)
    void own(Cluster kafka) {
      assertNotSame(shared, kafka);
      assertEquals(kafka.bootstrapServers(), System.getProperty(PROPERTY));
    }

    @Nested
    class Inner {
      @RepeatedTest(2)
      void same(Cluster kafka) {
        assertSame(shared, kafka);
        assertEquals(3, kafka.brokers().size());
        assertEquals(kafka.bootstrapServers(), System.getProperty(PROPERTY));
        kafka.timeline(); // throws if it is closed
      }
    }
  }

  @Test
  void classSharesOneClusterAndPrintsNothing() {
    assertEquals("", run(3, 0, Shared.class));
  }

  static class Client {
    @Value("${" + PROPERTY + "}")
    String servers;
  }

  @SpringJUnitConfig(Client.class)
  @KafkaCluster(topics = "orders:3:3", perClass = true)
  @DirtiesContext
  @Isolated
  static class Spring {
    @Autowired
    Client client;

    @Test
    void contextHasThisCluster(Cluster kafka) {
      assertEquals(kafka.bootstrapServers(), client.servers);
    }
  }

  @TestInstance(TestInstance.Lifecycle.PER_CLASS)
  static class SpringWithOneInstance extends Spring {}

  @Test
  void springClassesOfOneConfigurationGetTheirOwnClusters() {
    run(2, 0, Spring.class, SpringWithOneInstance.class);
  }

  /** Gives a context the addresses of an application's own Kafka, with the precedence of application.properties. */
  static class OwnKafka implements ApplicationContextInitializer<ConfigurableApplicationContext> {
    @Override
    public void initialize(ConfigurableApplicationContext context) {
      context.getEnvironment().getPropertySources().addLast(new MapPropertySource("application", Map.of(PROPERTY, "own", PRODUCER, "own")));
    }
  }

  static class Producer extends Client {
    @Value("${" + PRODUCER + "}")
    String producerServers;
  }

  @SpringJUnitConfig(classes = Producer.class, initializers = OwnKafka.class)
  abstract static class Application {
    @Autowired
    Producer bean;

    void assertAddress(String want) {
      assertEquals(List.of(want, want), List.of(bean.servers, bean.producerServers));
    }
  }

  static class WithoutCluster extends Application {
    @Test
    void keepsItsAddress() {
      assertAddress("own");
    }
  }

  @KafkaCluster(brokers = 1, perClass = true)
  @DirtiesContext
  static class WithPerClass extends Application {
    @Test
    void hasTheCluster(Cluster kafka) {
      assertAddress(kafka.bootstrapServers());
    }
  }

  @KafkaCluster(brokers = 1)
  @DirtiesContext
  static class WithoutPerClass extends Application {
    @Test
    void cannotConnect() {
      assertAddress(NO_CLUSTER);
    }
  }

  @DirtiesContext
  static class OnMethod extends Application {
    @Test
    @KafkaCluster(brokers = 1)
    void cannotConnect() {
      assertAddress(NO_CLUSTER);
    }
  }

  @DirtiesContext
  static class OnNestedClass extends Application {
    @Nested
    @KafkaCluster(brokers = 1)
    class Inner {
      @Test
      void cannotConnect() {
        assertAddress(NO_CLUSTER);
      }
    }
  }

  @KafkaCluster(brokers = 1)
  @TestPropertySource(properties = PROPERTY + "=chosen")
  static class SetsProperty extends Application {
    @Test
    void keepsItsChoice() {
      assertAddress("chosen");
    }
  }

  // The first class leaves a context with the application's addresses in Spring's cache.
  @Test
  void springContextNeverGetsTheApplicationsAddress() {
    assertEquals("", run(6, 0, WithoutCluster.class, WithPerClass.class, WithoutPerClass.class, OnMethod.class, OnNestedClass.class, SetsProperty.class));
  }

  // Each of these configurations has its own entry in Spring's cache of contexts.
  static class EarlyClient extends Client {}

  static class StaleClient extends Client {}

  abstract static class Empty {
    @Test
    void nothing() {}
  }

  @SpringJUnitConfig(EarlyClient.class)
  @KafkaCluster(brokers = 1)
  static class KeepsEarlyContext extends Empty {}

  @KafkaCluster(brokers = 1, perClass = true)
  static class ReusesEarlyContext extends KeepsEarlyContext {}

  @SpringJUnitConfig(StaleClient.class)
  @KafkaCluster(brokers = 1, perClass = true)
  static class KeepsContext extends Empty {}

  static class ReusesContext extends KeepsContext {}

  private static void assertWarnsOnce(String output, String part) {
    assertEquals(1, output.lines().filter(line -> line.startsWith("zkcontroller: warning: ")).count(), output);
    assertContains(output, part);
  }

  @Test
  void reusedSpringContextWarnsWithTheCause() {
    assertWarnsOnce(run(2, 0, KeepsContext.class, ReusesContext.class), "KeepsContext, whose cluster has ended; put @DirtiesContext");
    assertWarnsOnce(run(2, 0, KeepsEarlyContext.class, ReusesEarlyContext.class), "KeepsEarlyContext, which had no cluster; put @DirtiesContext");
  }

  @KafkaCluster(topics = "orders:1:3")
  static class Failing {
    @Test
    void afterKill(Cluster kafka) {
      kafka.loseAnswer("EndTxn");
      kafka.kill(kafka.leader("orders", 0));
      kafka.waitForLeaderOtherThan("orders", 0, 2);
      kafka.waitForIsr("orders", 0, List.of(1, 3));
      kafka.loseAnswer("Fetch", Only.topic("later"), Only.evenIfTopicIsNew());
      kafka.kill(1);
      kafka.stop(3); // warns, because no other broker can take over
      fail("as planned");
    }

    @Test
    void afterClose(Cluster kafka) {
      kafka.close();
      fail("still reported");
    }

    @TestFactory
    List<DynamicTest> factory() {
      return List.of(DynamicTest.dynamicTest("dynamic", () -> fail("as planned")));
    }

    @Test
    void skipped() {
      assumeTrue(false);
    }
  }

  @Test
  void failurePrintsTheTimeline() {
    String output = run(0, 3, Failing.class);
    for (String part : List.of("timeline of afterKill(Cluster):", " killed\n", "orders-0: leader ", "left the cluster",
        "warnings:", "controlled shutdown failed", "still reported", "not available: the cluster is closed", "timeline of dynamic:",
        "hit nothing:\n  all brokers: the next EndTxn request")) {
      assertContains(output, part);
    }
    assertFalse(output.contains("skipped"), output);
  }

  // With skip, a miss does not fail its test.
  @KafkaCluster(brokers = 1, perClass = true)
  @Execution(ExecutionMode.CONCURRENT)
  static class Missing {
    static final CyclicBarrier TOGETHER = new CyclicBarrier(2);

    @BeforeAll
    static void forAll(Cluster kafka) {
      kafka.loseAnswer("EndTxn", Only.named("ofClass"));
    }

    @RepeatedTest(2)
    void cleared(Cluster kafka) throws Exception {
      kafka.loseAnswer("Produce", Only.named("cleared"), Only.skip(1));
      TOGETHER.await(ClusterTest.PATIENCE.toSeconds(), TimeUnit.SECONDS);
      kafka.clearRequestFaults();
    }

    @Test
    @KafkaCluster(brokers = 1)
    void own(Cluster kafka) {
      kafka.loseAnswer("Produce", Only.named("own"), Only.skip(1));
    }

    @Test
    void expected(Cluster kafka) {
      kafka.loseAnswer("Produce", Only.named("expected"));
      assertEquals(0, kafka.hits("expected"));
    }
  }

  @Test
  void faultThatHitNothingWarnsOnceForItsTest() {
    String line = "zkcontroller: warning: " + Missing.class.getName() + "%s: a fault hit nothing: all brokers (%s";
    String cleared = String.format(line, ".cleared", "cleared");
    assertEquals(List.of(cleared, cleared, String.format(line, ".own", "own"), String.format(line, "", "ofClass")),
        run(4, 0, Missing.class).lines().map(text -> text.split("\\)")[0]).sorted().toList());
  }

  static class BadAnnotations {
    @Test
    @KafkaCluster(topics = "orders:many:3")
    void topic() {}

    @Test
    @KafkaCluster(profile = "7.7")
    void profile() {}

    @Test
    @KafkaCluster(perClass = true)
    void perClass() {}

    // An annotation cannot name a free port, so only a refusal shows that all of them arrive.
    @Test
    @KafkaCluster(ports = {9092, 0, 9092})
    void ports() {}
  }

  @KafkaCluster
  static class TooEarly {
    @BeforeAll
    static void early(Cluster kafka) {}

    @Test
    void neverRuns() {}
  }

  @Test
  void badUseFailsWithTheReason() {
    String output = run(0, 5, BadAnnotations.class, TooEarly.class);
    for (String part : List.of("did not start; it ended with exit code", "orders:many:3", "7.7", "move it to the class",
        "early runs outside a test", "9092 appears twice")) {
      assertContains(output, part);
    }
  }
}
