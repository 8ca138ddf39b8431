package io.github.zkcontroller.tests;

import static io.github.zkcontroller.tests.ClusterTest.PATIENCE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.zkcontroller.Cluster;
import io.github.zkcontroller.ClusterException;
import io.github.zkcontroller.KafkaCluster;
import io.github.zkcontroller.Loss;
import io.github.zkcontroller.Only;
import java.io.Reader;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.stream.LongStream;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.Test;

/** Faults that are aimed, their hits, lost records, and a secured cluster. */
@KafkaCluster(topics = "orders:2:1", brokers = 1)
class AimTest {
  private static KafkaProducer<String, String> producer(Cluster kafka, Map<?, ?> settings) {
    Properties all = new Properties();
    all.putAll(settings);
    all.put("bootstrap.servers", kafka.bootstrapServers());
    return new KafkaProducer<>(all, new StringSerializer(), new StringSerializer());
  }

  private static Future<RecordMetadata> send(KafkaProducer<String, String> producer, int partition) {
    return producer.send(new ProducerRecord<>("orders", partition, null, "v"));
  }

  @Test
  void onePartitionOfARequestFails(Cluster kafka) throws Exception {
    kafka.fail("Produce", "INVALID_RECORD", Only.partition("orders-1"), Only.clientId("app"), Only.skip(1), Only.named("second"));
    try (var producer = producer(kafka, Map.of("client.id", "app", "linger.ms", 60_000))) {
      send(producer, 1);
      producer.flush();
      assertEquals(0, kafka.hits("second"));
      assertTrue(kafka.missedFaults().getFirst().contains("orders-1"));
      var sent = List.of(send(producer, 0), send(producer, 1));
      producer.flush();
      assertEquals(0, sent.get(0).get().offset());
      assertThrows(ExecutionException.class, sent.get(1)::get);
    }
    assertEquals(1, kafka.hits("Produce"));
    assertEquals(List.of(), kafka.missedFaults());
  }

  @Test
  @KafkaCluster(topics = "orders:1:2", brokers = 2, settings = "replica.lag.time.max.ms=600000")
  void lostRecords(Cluster kafka) throws Exception {
    String client = "shop\033[2J\u202e"; // would clear a terminal, and reverse the rest of the line
    List<Integer> isr = kafka.isr("orders", 0);
    try (var producer = producer(kafka, Map.of("client.id", client, "acks", "1"))) {
      kafka.pause(isr.get(1));
      for (int i = 0; i < 3; i++) {
        send(producer, 0).get();
      }
    }
    assertEquals(List.of(), kafka.lostRecords());
    kafka.kill(isr.get(0));
    Loss loss = kafka.lostRecords().getFirst();
    assertEquals(client, loss.clientId());
    assertEquals("orders-0: offsets 0-2 with acks=1 from client \"shop\\u001b[2J\\u202e\" (broker " + isr.get(1) + " was elected in leader epoch 1)",
        loss.toString());
    assertEquals(3, loss.records());
    assertFalse(loss.merged());
  }

  private static List<Long> lostOffsets(Cluster kafka) {
    return kafka.lostRecords().stream()
        .flatMap(loss -> LongStream.rangeClosed(loss.firstOffset(), loss.lastOffset()).boxed()).toList();
  }

  @Test
  @KafkaCluster(topics = "orders:1:3")
  void leaderDiesAtAWrite(Cluster kafka) throws Exception {
    assertThrows(IllegalArgumentException.class, () -> kafka.killAt("Produce", Cluster.UNTIL_CLEARED));
    kafka.killAt("Produce", Only.clientId("hasty"), Only.skip(1));
    try (var producer = producer(kafka, Map.of("client.id", "hasty", "acks", "1"))) {
      for (int i = 0; i < 3; i++) {
        send(producer, 0).get();
      }
    }
    assertEquals(List.of(1L), lostOffsets(kafka));
    kafka.heal();
    kafka.killAt("Produce", 2);
    try (var producer = producer(kafka, Map.of())) {
      assertEquals(2, send(producer, 0).get().offset());
    }
    assertEquals(2, kafka.hits("Produce"));
    assertEquals(3, kafka.records("orders").size());
  }

  @Test
  @KafkaCluster(topics = "orders:1:3")
  void leaderLosesZooKeeper(Cluster kafka) throws Exception {
    int old = kafka.leader("orders", 0);
    try (var producer = producer(kafka, Map.of("acks", "1"))) {
      send(producer, 0).get();
      assertEquals(1, kafka.records("orders").size()); // the followers have it too
      kafka.cutZooKeeper(old);
      assertNotEquals(old, kafka.leader("orders", 0));
      send(producer, 0).get();
    }
    kafka.mend(old);
    assertEquals(List.of(), kafka.faults());
    assertEquals(List.of(1L), lostOffsets(kafka));
  }

  @Test
  void faultWithoutEnd(Cluster kafka) throws Exception {
    kafka.fail("Produce", "NOT_ENOUGH_REPLICAS", Cluster.UNTIL_CLEARED, Only.transactionalId("checkout"), Only.overtake());
    assertEquals(true, kafka.faults().getFirst().get("overtake"));
    assertThrows(ClusterException.class, () -> kafka.waitForHits("Produce", 1, Duration.ofMillis(1)));
    try (var producer = producer(kafka, Map.of("transactional.id", "checkout", "retry.backoff.ms", 10))) {
      producer.initTransactions();
      producer.beginTransaction();
      Future<RecordMetadata> sent = send(producer, 0);
      kafka.waitForHits("Produce", 3, PATIENCE);
      assertFalse(sent.isDone());
      kafka.clearRequestFaults();
      producer.commitTransaction();
    }
    kafka.loseAnswer("Heartbeat", Only.group("billing"));
    assertEquals("billing", kafka.faults().getFirst().get("group"));
    assertNull(kafka.secureDir());
  }

  @Test
  @KafkaCluster(topics = "orders:1:3", secure = true)
  void secured(Cluster kafka) throws Exception {
    Properties alice = new Properties();
    try (Reader file = Files.newBufferedReader(kafka.secureDir().resolve("alice.properties"))) {
      alice.load(file);
    }
    kafka.kill(kafka.leader("orders", 0));
    try (var producer = producer(kafka, alice)) {
      assertEquals(0, send(producer, 0).get().offset());
    }
  }
}
