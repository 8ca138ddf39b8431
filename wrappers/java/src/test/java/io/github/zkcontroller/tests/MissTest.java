package io.github.zkcontroller.tests;

import static io.github.zkcontroller.tests.ClusterTest.PATIENCE;
import static io.github.zkcontroller.tests.ClusterTest.assertContains;
import static io.github.zkcontroller.tests.ExtensionTest.run;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.fail;
import static org.junit.jupiter.api.Assumptions.assumeTrue;
import static org.junit.jupiter.api.DynamicTest.dynamicTest;

import io.github.zkcontroller.Cluster;
import io.github.zkcontroller.KafkaCluster;
import io.github.zkcontroller.Only;
import io.github.zkcontroller.StoredRecord;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.RepetitionInfo;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** Runs the static classes below as a user's tests, which must not pass if their faults have tested nothing. */
class MissTest {
  private static final String WARNING = "zkcontroller: warning: " + MissTest.class.getName() + "$";

  @KafkaCluster(topics = "orders:1:1", brokers = 1)
  abstract static class Small {}

  private static void write(Cluster kafka, String client, boolean idempotent) throws Exception {
    Map<String, Object> settings = Map.of("bootstrap.servers", kafka.bootstrapServers(), "client.id", client, "enable.idempotence", idempotent);
    try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
      producer.send(new ProducerRecord<>("orders", "tea")).get();
    }
  }

  private static void assertWritesOnce(Cluster kafka, boolean idempotent) throws Exception {
    write(kafka, "shop", idempotent);
    assertEquals(List.of("tea"), kafka.records("orders").stream().map(StoredRecord::valueText).toList());
  }

  /** Checks who has got a warning of a miss. Each owner is a class, or CLASS.METHOD, and appears once for each fault. */
  private static void assertWarned(String output, String... owners) {
    List<String> warned = output.lines()
        .filter(line -> line.startsWith(WARNING))
        .map(line -> line.substring(WARNING.length(), line.indexOf(": a fault hit nothing")))
        .sorted()
        .toList();
    assertEquals(List.of(owners), warned, output);
  }

  /** Checks which tests have failed, by their display names. */
  private static void assertFailed(String output, String... tests) {
    String heading = "Kafka cluster timeline of ";
    List<String> failed = output.lines()
        .filter(line -> line.startsWith(heading))
        .map(line -> line.substring(heading.length()).replaceAll("(\\(Cluster\\))?:$", ""))
        .sorted()
        .toList();
    assertEquals(List.of(tests), failed, output);
  }

  static class WrongClientId extends Small {
    @Test
    void duplicates(Cluster kafka) throws Exception {
      kafka.loseAnswer("Produce", Only.clientId("shpo"));
      assertWritesOnce(kafka, false);
    }
  }

  @Test
  void faultAimedAtAWrongClientFailsTheTest() {
    String output = run(0, 1, WrongClientId.class);
    String failure = output.lines().findFirst().orElseThrow();
    for (String part : List.of("a fault hit nothing", "\"shpo\"", "the client \"shop\"", "Metadata and Produce", "If you expect no hit")) {
      assertContains(failure, part);
    }
    assertWarned(output);
  }

  static class TimedOut extends Small {
    @Test
    void duplicates(Cluster kafka) throws Exception {
      kafka.fail("Produce", "REQUEST_TIMED_OUT");
      assertWritesOnce(kafka, false);
    }

    @Test
    void idempotent(Cluster kafka) throws Exception {
      kafka.fail("Produce", "REQUEST_TIMED_OUT");
      assertWritesOnce(kafka, true);
    }

    @Test
    void notApplied(Cluster kafka) throws Exception {
      kafka.fail("Produce", "REQUEST_TIMED_OUT", false);
      assertWritesOnce(kafka, false);
    }
  }

  @Test
  void timeoutStoresTheRecords() {
    String output = run(2, 1, TimedOut.class);
    assertFailed(output, "duplicates");
    assertContains(output, "but was: <[tea, tea]>");
    assertFalse(output.contains("zkcontroller: warning"), output);
  }

  static class InVain extends Small {
    @Test
    void alsoByChance(Cluster kafka) {
      kafka.loseAnswer("Produce", Only.broker(1));
      kafka.loseAnswer("EndTxn");
    }

    @Test
    void healed(Cluster kafka) {
      kafka.fault("lose-answer", Map.of("api", "EndTxn"));
      kafka.heal();
    }

    @Test
    void closed(Cluster kafka) {
      kafka.loseAnswer("EndTxn");
      kafka.close();
    }

    @Test
    @Timeout(value = 3, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
    void otherThread(Cluster kafka) {
      kafka.loseAnswer("EndTxn");
    }
  }

  @Test
  void missFailsHoweverTheFaultWasSetOrEnded() {
    assertWarned(run(0, 4, InVain.class), "InVain.alsoByChance");
  }

  static class Allowed extends Small {
    @Test
    @KafkaCluster(topics = "orders:1:3")
    void eachBroker(Cluster kafka) throws Exception {
      kafka.brokers().keySet().forEach(broker -> kafka.loseAnswer("Produce", Only.broker(broker)));
      assertWritesOnce(kafka, true);
    }

    @Test
    void chance(Cluster kafka) {
      kafka.loseAnswer("Produce", Only.broker(1));
      kafka.loseAnswer("Produce", Only.partition("orders-0"));
      kafka.loseAnswer("Produce", Only.skip(1));
    }

    @Test
    void oneOfTwo(Cluster kafka) throws Exception {
      kafka.loseAnswer("EndTxn");
      kafka.loseAnswer("Produce");
      assertWritesOnce(kafka, true);
    }

    @Test
    void hitInAnotherCluster(Cluster kafka) throws Exception {
      kafka.loseAnswer("Produce");
      try (Cluster other = Cluster.start("--brokers=1", "--topic=orders:1:1")) {
        other.loseAnswer("Produce");
        assertWritesOnce(other, true);
      }
    }

    @Test
    void askedForHits(Cluster kafka) {
      kafka.loseAnswer("EndTxn");
      assertEquals(0, kafka.hits("EndTxn"));
    }

    @Test
    void askedForMisses(Cluster kafka) {
      kafka.loseAnswer("EndTxn");
      assertEquals(1, kafka.missedFaults().size());
    }

    @Test
    void aborted(Cluster kafka) {
      kafka.loseAnswer("EndTxn");
      assumeTrue(false);
    }
  }

  @Test
  void otherMissesOnlyWarn() {
    assertWarned(run(6, 0, Allowed.class), "Allowed.aborted", "Allowed.askedForMisses", "Allowed.chance", "Allowed.chance", "Allowed.chance",
        "Allowed.eachBroker", "Allowed.eachBroker", "Allowed.hitInAnotherCluster", "Allowed.oneOfTwo");
  }

  static class FailsAnyway extends Small {
    @Test
    void inBody(Cluster kafka) {
      kafka.loseAnswer("EndTxn");
      fail("its own failure");
    }
  }

  @Test
  void failedTestKeepsItsOwnFailure() {
    String output = run(0, 1, FailsAnyway.class);
    assertFailed(output, "inBody");
    assertWarned(output, "FailsAnyway.inBody");
  }

  @KafkaCluster(topics = "orders:1:1", brokers = 1, perClass = true)
  static class Prepared {
    @BeforeAll
    static void forAll(Cluster kafka) {
      kafka.loseAnswer("EndTxn");
    }

    @BeforeEach
    void before(Cluster kafka) {
      kafka.loseAnswer("Produce", Only.clientId("shop"));
    }

    @Test
    void setsNone() {}

    @Test
    void hitsOnlyThePreparedOne(Cluster kafka) throws Exception {
      kafka.loseAnswer("OffsetCommit");
      write(kafka, "shop", true);
    }

    @AfterEach
    void after(Cluster kafka) {
      kafka.loseAnswer("Heartbeat");
      kafka.clearRequestFaults();
    }
  }

  @Test
  void onlyTheFaultsOfTheBodyCount() {
    String output = run(1, 1, Prepared.class);
    assertFailed(output, "hitsOnlyThePreparedOne");
    assertWarned(output, "Prepared", "Prepared.hitsOnlyThePreparedOne", "Prepared.setsNone", "Prepared.setsNone");
  }

  abstract static class Leaves extends Small {
    abstract void keep(KafkaConsumer<String, String> consumer);

    @Test
    void slowly(Cluster kafka) {
      Map<String, Object> settings = Map.of("bootstrap.servers", kafka.bootstrapServers(), "group.id", "billing");
      var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
      keep(consumer);
      consumer.subscribe(List.of("orders"));
      while (consumer.assignment().isEmpty()) {
        consumer.poll(Duration.ofMillis(50));
      }
      kafka.delay("LeaveGroup", Duration.ofMillis(1));
    }
  }

  static class LeavesAfterEach extends Leaves {
    KafkaConsumer<String, String> kept;

    @Override
    void keep(KafkaConsumer<String, String> consumer) {
      kept = consumer;
    }

    @AfterEach
    void close() {
      kept.close();
    }
  }

  static class LeavesByAutoClose extends Leaves {
    @AutoClose
    KafkaConsumer<String, String> kept;

    @Override
    void keep(KafkaConsumer<String, String> consumer) {
      kept = consumer;
    }
  }

  @Test
  void closingConsumerCanBeTheHit() {
    assertWarned(run(2, 0, LeavesAfterEach.class, LeavesByAutoClose.class));
  }

  @KafkaCluster(topics = "orders:1:1", brokers = 1, perClass = true)
  @TestMethodOrder(MethodOrderer.MethodName.class)
  static class Resets {
    @AfterEach
    void reset(Cluster kafka) {
      kafka.reset();
    }

    @Test
    void aAllowsAMiss(Cluster kafka) {
      kafka.loseAnswer("Produce");
      assertEquals(0, kafka.hits("Produce"));
      assertEquals(1, kafka.missedFaults().size());
    }

    @Test
    void bMisses(Cluster kafka) {
      kafka.loseAnswer("Produce");
    }

    @Test
    void cHits(Cluster kafka) throws Exception {
      kafka.loseAnswer("Produce");
      assertWritesOnce(kafka, true);
    }

    @Test
    void dMisses(Cluster kafka) {
      kafka.loseAnswer("Produce");
    }
  }

  @Test
  void resetNeitherHidesAMissNorPassesItOn() {
    String output = run(2, 2, Resets.class);
    assertFailed(output, "bMisses", "dMisses");
    assertWarned(output);
  }

  @KafkaCluster(topics = "orders:1:1", brokers = 1, perClass = true)
  @Execution(ExecutionMode.CONCURRENT)
  static class Together {
    static final CyclicBarrier ALL = new CyclicBarrier(3);

    // The first hits, the second misses, and the third allows its miss.
    @RepeatedTest(value = 3, name = "client{currentRepetition}")
    void shares(Cluster kafka, RepetitionInfo repetition) throws Exception {
      int number = repetition.getCurrentRepetition();
      ALL.await(PATIENCE.toSeconds(), TimeUnit.SECONDS);
      kafka.loseAnswer("Produce", Only.clientId("client" + number));
      ALL.await(PATIENCE.toSeconds(), TimeUnit.SECONDS);
      if (number == 1) {
        write(kafka, "client1", true);
      } else if (number == 3) {
        kafka.missedFaults();
      }
      ALL.await(PATIENCE.toSeconds(), TimeUnit.SECONDS);
    }
  }

  @Test
  void parallelTestsNeitherBlameNorSpareEachOther() {
    String output = run(2, 1, Together.class);
    assertFailed(output, "client2");
    assertWarned(output, "Together.shares");
  }

  static class Factories extends Small {
    @TestFactory
    List<DynamicTest> steps(Cluster kafka) {
      return List.of(dynamicTest("sets", () -> kafka.loseAnswer("Produce")), dynamicTest("hits", () -> assertWritesOnce(kafka, true)));
    }

    @TestFactory
    DynamicTest misses(Cluster kafka) {
      return dynamicTest("sets", () -> kafka.loseAnswer("Produce"));
    }

    @TestFactory
    DynamicTest aborts(Cluster kafka) {
      kafka.loseAnswer("Produce");
      return dynamicTest("aborts", () -> assumeTrue(false));
    }
  }

  @Test
  void dynamicTestsCountAsOne() {
    String output = run(3, 1, Factories.class);
    assertFailed(output, "misses");
    assertWarned(output, "Factories.aborts");
  }

  static class WithoutExtension {
    @Test
    void misses() {
      try (Cluster kafka = Cluster.start("--brokers=1")) {
        kafka.loseAnswer("Produce");
      }
    }
  }

  @Test
  void listenerAloneWarns() {
    assertWarned(run(1, 0, WithoutExtension.class), "WithoutExtension.misses");
  }
}
