package io.github.zkcontroller.tests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.zkcontroller.Cluster;
import io.github.zkcontroller.ClusterException;
import io.github.zkcontroller.KafkaCluster;
import io.github.zkcontroller.Only;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.io.PrintStream;
import java.net.Proxy;
import java.net.URI;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.NotEnoughReplicasException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;

/** Every method of Cluster, with Kafka's Java client where a client sees the effect. */
@KafkaCluster(topics = {"orders:1:3", "other:1:3"})
class ClusterTest {
  static final Duration PATIENCE = Duration.ofMinutes(3);
  private static final List<Integer> ALL = List.of(1, 2, 3);

  @Test
  @KafkaCluster(brokers = 2)
  void addresses(Cluster kafka) {
    assertEquals(Set.of(1, 2), kafka.brokers().keySet());
    assertEquals(Set.of(kafka.bootstrapServers().split(",")), Set.copyOf(kafka.brokers().values()));
    assertTrue(kafka.zookeeper().matches("127\\.0\\.0\\.1:\\d+"), kafka.zookeeper());
  }

  @Test
  @KafkaCluster(brokers = 1)
  void dashboardIsServed(Cluster kafka) throws Exception {
    try (InputStream page = URI.create(kafka.dashboard()).toURL().openConnection(Proxy.NO_PROXY).getInputStream()) {
      assertContains(new String(page.readAllBytes(), UTF_8), "<html");
    }
  }

  @Test
  void settingWithoutEffect() {
    PrintStream before = System.err;
    ByteArrayOutputStream printed = new ByteArrayOutputStream();
    System.setErr(new PrintStream(printed, true));
    try {
      Cluster.start("--brokers=1", "--set=broker.rack=a").close();
    } finally {
      System.setErr(before);
    }
    assertTrue(printed.toString().contains("no effect: broker.rack"), printed.toString());
  }

  @Test
  @KafkaCluster(topics = "orders:1:3", consumerProtocol = true)
  void consumerProtocolIsOn(Cluster kafka) {
    Map<String, Object> settings = Map.of("bootstrap.servers", kafka.bootstrapServers(), "group.id", "billing", "group.protocol", "consumer");
    try (KafkaConsumer<String, String> consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of("orders"));
      for (int i = 0; i < 600 && consumer.assignment().isEmpty(); i++) {
        consumer.poll(Duration.ofMillis(100));
      }
      kafka.waitForGroup("billing", 1, Duration.ofSeconds(30));
      assertTrue(kafka.timeline().toString().contains("epoch"), kafka.timeline().toString());
    }
  }

  @Test
  @KafkaCluster(topics = "orders:1:3", racks = {"a", "b"})
  void shapeChanges(Cluster kafka) throws Exception {
    String old = kafka.brokers().get(2);
    assertNotEquals(old, kafka.changeAddress(2));
    assertEquals(4, kafka.addBroker("b"));
    assertThrows(ClusterException.class, kafka::addBroker);
    kafka.moveLeader("orders", 0, 4);
    assertEquals(4, kafka.leader("orders", 0));
    kafka.deleteTopic("orders");
    try (Admin admin = Admin.create(Map.of("bootstrap.servers", kafka.bootstrapServers()))) {
      for (Node node : admin.describeCluster().nodes().get()) {
        assertEquals(node.host() + ":" + node.port(), kafka.brokers().get(node.id()));
        assertEquals(node.id() % 2 == 1 ? "a" : "b", node.rack());
      }
      assertEquals(admin.describeCluster().controller().get().id(), kafka.controller());
      assertEquals(Set.of(), admin.listTopics().names().get());
    }
  }

  @Test
  @KafkaCluster(topics = "orders:1:2")
  void leaderDiesDuringReassignment(Cluster kafka) throws Exception {
    assertEquals(2, kafka.leader("orders", 0));
    try (KafkaProducer<String, String> producer = producer(kafka, "all", true, Integer.MAX_VALUE)) {
      producer.send(new ProducerRecord<>("orders", "before")).get();
      kafka.pause(3);
      kafka.reassign("orders", 0, List.of(3));
      producer.send(new ProducerRecord<>("orders", "during")).get();
      kafka.kill(2);
      producer.send(new ProducerRecord<>("orders", "after the kill")).get();
    }
    assertRefused("lacks broker 3; broker 3 has the fault pause", () -> kafka.waitForReassignment("orders", 0, Duration.ZERO));
    kafka.resume(3);
    kafka.waitForReassignment("orders", 0);
    assertEquals(List.of(3), kafka.replicas("orders", 0));

    Map<String, Object> settings = Map.of("bootstrap.servers", kafka.bootstrapServers(), "auto.offset.reset", "earliest");
    try (KafkaConsumer<String, String> consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      consumer.assign(List.of(new TopicPartition("orders", 0)));
      List<String> read = new ArrayList<>();
      for (int i = 0; i < 600 && read.size() < 3; i++) {
        consumer.poll(Duration.ofMillis(100)).forEach(record -> read.add(record.value()));
      }
      assertEquals(List.of("before", "during", "after the kill"), read);
    }
  }

  @Test
  void faultsAreListedAndEnded(Cluster kafka) {
    kafka.freeze(2);
    assertEquals("freeze", kafka.faults().getFirst().get("op"));
    kafka.thaw(2);
    kafka.loseAnswer("EndTxn");
    assertEquals("lose-answer", kafka.faults().getFirst().get("op"));
    kafka.heal();
    assertEquals(List.of(), kafka.faults());
    assertEquals(0, kafka.hits("EndTxn"));
  }

  @Test
  void groups(Cluster kafka) {
    assertThrows(ClusterException.class, () -> kafka.coordinator("a b"));
    Map<String, Object> settings = Map.of("bootstrap.servers", kafka.bootstrapServers(), "group.id", "a b");
    try (KafkaConsumer<String, String> consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of("orders"));
      while (consumer.assignment().isEmpty()) {
        consumer.poll(Duration.ofMillis(50));
      }
      kafka.waitForGroup("a b", PATIENCE);
      kafka.waitForGroup("a b", 1, PATIENCE);
      assertThrows(ClusterException.class, () -> kafka.waitForGroup("a b", 2, Duration.ZERO));
      assertThrows(ClusterException.class, () -> kafka.waitForCommit("a b", "orders", 0, 5, Duration.ZERO));
      consumer.commitSync(Map.of(new TopicPartition("orders", 0), new OffsetAndMetadata(5)));
      kafka.waitForCommit("a b", "orders", 0, 5, PATIENCE);
      ClusterException ahead = assertThrows(ClusterException.class, () -> kafka.waitUntilCommitted("a b", "orders", Duration.ZERO));
      assertTrue(ahead.getMessage().contains("orders-0 ends at offset 0, but the group has committed 5"), ahead.getMessage());
      consumer.commitSync(Map.of(new TopicPartition("orders", 0), new OffsetAndMetadata(0)));
      kafka.waitUntilCommitted("a b", "orders");
      assertEquals(kafka.leader("__consumer_offsets", Math.abs("a b".hashCode()) % 3), kafka.coordinator("a b"));
    }
  }

  @Test
  void groupThatReadsGetsTheNextRecord(Cluster kafka) throws Exception {
    Map<String, Object> settings = Map.of("bootstrap.servers", kafka.bootstrapServers(), "group.id", "a b", "client.id", "slow");
    try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        var producer = new KafkaProducer<>(Map.of("bootstrap.servers", kafka.bootstrapServers()), new StringSerializer(), new StringSerializer())) {
      var mayFetch = new CompletableFuture<Void>();
      consumer.subscribe(List.of("orders"), new ConsumerRebalanceListener() {
        @Override
        public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
          mayFetch.join();
        }

        @Override
        public void onPartitionsRevoked(Collection<TopicPartition> partitions) {}
      });
      var polled = CompletableFuture.supplyAsync(() -> consumer.poll(PATIENCE));
      try {
        kafka.waitForGroup("a b", PATIENCE);
        String error = assertThrows(ClusterException.class, () -> kafka.waitUntilReading("a b", Duration.ZERO)).getMessage();
        assertContains(error, "slow");
        assertContains(error, "orders-0");
      } finally {
        mayFetch.complete(null);
      }
      kafka.waitUntilReading("a b");
      kafka.waitUntilReading("a b", 1);
      assertThrows(ClusterException.class, () -> kafka.waitUntilReading("a b", 2, Duration.ZERO));
      producer.send(new ProducerRecord<>("orders", "tea"));
      assertEquals("tea", polled.get().iterator().next().value());
    }
  }

  @Test
  void brokersEndAndReturn(Cluster kafka) {
    int first = kafka.leader("orders", 0);
    kafka.kill(first);
    int second = kafka.waitForLeaderOtherThan("orders", 0, first, PATIENCE);
    assertNotEquals(first, second);
    assertFalse(kafka.isr("orders", 0).contains(first));

    int third = 1 + 2 + 3 - first - second;
    kafka.stop(second);
    kafka.waitForLeader("orders", 0, third, PATIENCE);
    assertEquals(List.of(third), kafka.isr("orders", 0));

    kafka.start(first);
    kafka.start(second);
    kafka.waitForIsr("orders", 0, ALL, PATIENCE);
    kafka.restart(third);
    assertNotEquals(third, kafka.leader("orders", 0));
    kafka.waitForIsr("orders", 0, ALL, PATIENCE);

    String timeline = String.join("\n", kafka.timeline());
    assertContains(timeline, "broker " + first + " killed");
    assertContains(timeline, "broker " + second + " is stopping");
  }

  @Test
  @KafkaCluster(settings = "replica.lag.time.max.ms=1000")
  void pausedFollowerLeavesTheIsr(Cluster kafka) throws Exception {
    kafka.createTopic("strict", 1, 2, Map.of("min.insync.replicas", "2"));
    kafka.createTopic("lax", 1, 3);
    int leader = kafka.leader("strict", 0);
    List<Integer> isr = kafka.isr("strict", 0);
    int follower = isr.get(0) + isr.get(1) - leader;
    kafka.pause(follower);
    try (var one = producer(kafka, "1", false, 0); var all = producer(kafka, "all", false, 0)) {
      // A fetch that was under way may still copy a record.
      while (kafka.isr("strict", 0).size() > 1) {
        send(one, "strict").get();
        Thread.sleep(50);
      }
      assertNotEnoughReplicas(send(all, "strict"));
    }
    kafka.resume(follower);
    kafka.waitForIsr("strict", 0, isr, PATIENCE);
    kafka.waitForIsr("lax", 0, ALL, PATIENCE);
  }

  @Test
  void failedRequests(Cluster kafka) throws Exception {
    int leader = kafka.leader("orders", 0);
    try (var producer = producer(kafka, "all", false, 0)) {
      kafka.fail("Produce", "NOT_ENOUGH_REPLICAS", 2, Only.topic("orders"), Only.broker(leader));
      assertEquals(0, send(producer, "other").get().offset());
      assertNotEnoughReplicas(send(producer, "orders"));
      assertNotEnoughReplicas(send(producer, "orders"));
      kafka.fail("Produce", "NOT_ENOUGH_REPLICAS");
      assertNotEnoughReplicas(send(producer, "orders"));
      kafka.fail("Produce", "NOT_ENOUGH_REPLICAS", Only.broker(leader % 3 + 1));
      assertEquals(0, send(producer, "orders").get().offset());
    }
  }

  @Test
  void delayedRequest(Cluster kafka) throws Exception {
    Duration delay = Duration.ofMillis(500);
    try (var producer = producer(kafka, "all", false, 0)) {
      send(producer, "orders").get();
      kafka.delay("Produce", delay);
      long began = System.nanoTime();
      assertEquals(1, send(producer, "orders").get().offset());
      assertTrue(System.nanoTime() - began >= delay.toNanos()); // a slow machine only adds to it
    }
  }

  @Test
  void idempotentProducerWritesOnceIfTheAnswerIsLost(Cluster kafka) throws Exception {
    assertEquals(1, copiesAfterLostAnswer(kafka, true));
  }

  @Test
  void plainProducerWritesTwiceIfTheAnswerIsLost(Cluster kafka) throws Exception {
    assertEquals(2, copiesAfterLostAnswer(kafka, false));
  }

  private static long copiesAfterLostAnswer(Cluster kafka, boolean idempotent) throws Exception {
    try (var producer = producer(kafka, "all", idempotent, 100)) {
      kafka.loseAnswer("Produce");
      send(producer, "orders").get();
      double retries = producer.metrics().entrySet().stream().filter(m -> m.getKey().name().equals("record-retry-total"))
          .mapToDouble(m -> (Double) m.getValue().metricValue()).sum();
      assertTrue(retries > 0, "the producer did not send the record again");
      return send(producer, "orders").get().offset();
    }
  }

  @Test
  void otherFaults(Cluster kafka) {
    Object up = kafka.fault("status", Map.of("broker", 2)).get("state");
    kafka.fault("slow", Map.of("broker", 2, "delay_ms", 10, "partitions", List.of("orders-0")));
    kafka.fault("kill", Map.of("broker", 2));
    assertNotEquals(up, kafka.fault("status", Map.of("broker", 2)).get("state"));
  }

  @Test
  void badInput(Cluster kafka) {
    assertRefused("explode", () -> kafka.fault("explode", Map.of("broker", 1)));
    assertRefused("broker 9", () -> kafka.kill(9));
    assertRefused("NO_SUCH_ERROR", () -> kafka.fail("Produce", "NO_SUCH_ERROR"));
    assertRefused("applied has no meaning", () -> kafka.fail("Produce", "NOT_ENOUGH_REPLICAS", true));
    assertRefused("Prodüce<", () -> kafka.loseAnswer("Prodüce<\"\\\n"));
    assertRefused("no such/topic?", () -> kafka.leader("no such/topic?", 0));
    assertRefused("orders", () -> kafka.createTopic("orders", 1, 1));
    assertRefused("orders-0", () -> kafka.waitForIsr("orders", 0, List.of(1), Duration.ofMillis(1)));
    assertThrows(IllegalArgumentException.class, () -> kafka.loseAnswer("Produce", Only.broker(1), Only.broker(2)));
    assertRefused("--no-such-flag", () -> Cluster.start("--no-such-flag"));
    assertRefused("--secure", () -> Cluster.start("--secure"));
  }

  @Test
  void closeEndsTheProcess() {
    try (Cluster kafka = Cluster.start("--brokers=1")) {
      assertEquals(2, ProcessHandle.current().children().count());
      assertEquals(Set.of(1), kafka.brokers().keySet());
    }
    assertEquals(1, ProcessHandle.current().children().count());
  }

  @Test
  void callsAfterTheEndSayWhy(Cluster kafka) {
    ProcessHandle.current().children().forEach(child -> {
      child.destroyForcibly();
      child.onExit().join();
    });
    int killed = System.getProperty("os.name").startsWith("Windows") ? 1 : 137;
    assertRefused("exit code " + killed, kafka::timeline);
    kafka.close();
    assertRefused("closed", kafka::timeline);
  }

  private static KafkaProducer<String, String> producer(Cluster kafka, String acks, boolean idempotent, int retries) {
    return new KafkaProducer<>(
        Map.of("bootstrap.servers", kafka.bootstrapServers(), "acks", acks, "enable.idempotence", idempotent, "retries", retries),
        new StringSerializer(), new StringSerializer());
  }

  private static Future<RecordMetadata> send(KafkaProducer<String, String> producer, String topic) {
    return producer.send(new ProducerRecord<>(topic, "value"));
  }

  private static void assertNotEnoughReplicas(Future<RecordMetadata> sent) {
    assertEquals(NotEnoughReplicasException.class, assertThrows(ExecutionException.class, sent::get).getCause().getClass());
  }

  private static void assertRefused(String message, Executable call) {
    assertContains(assertThrows(ClusterException.class, call).getMessage(), message);
  }

  static void assertContains(String text, String part) {
    assertTrue(text.contains(part), () -> "no '" + part + "' in:\n" + text);
  }
}
