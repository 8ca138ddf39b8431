package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;

import io.github.zkcontroller.Cluster;
import io.github.zkcontroller.KafkaCluster;
import io.github.zkcontroller.Only;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.Test;

class PaymentsTest {
  static void pay(Cluster kafka) throws Exception {
    Map<String, Object> settings = Map.of("bootstrap.servers", kafka.bootstrapServers(), "acks", "1");
    try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
      producer.send(new ProducerRecord<>("payments", "5")).get();
    }
  }

  @Test
  @KafkaCluster(topics = "payments:1:3", ports = {0, 0, 0})
  void groupThatReadsGetsTheNextPayment(Cluster kafka) throws Exception {
    Map<String, Object> settings = Map.of("bootstrap.servers", kafka.bootstrapServers(), "group.id", "ledger");
    try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of("payments"));
      var polled = CompletableFuture.supplyAsync(() -> consumer.poll(Duration.ofMinutes(1)));
      kafka.waitUntilReading("ledger", 1, Duration.ofMinutes(1));
      pay(kafka);
      assertEquals("5", polled.get().iterator().next().value());
    }
  }

  @Test
  @KafkaCluster(topics = "payments:1:3")
  void leaderThatDiesAtAWriteLosesIt(Cluster kafka) throws Exception {
    kafka.killAt("Produce", Only.topic("payments"));
    pay(kafka);
    assertEquals(1, kafka.lostRecords().size());
  }

  @Test
  @KafkaCluster(topics = "payments:1:3")
  void leaderWithoutZooKeeperIsReplaced(Cluster kafka) {
    int old = kafka.leader("payments", 0);
    kafka.cutZooKeeper(old);
    assertNotEquals(old, kafka.leader("payments", 0));
    kafka.mend(old);
    assertEquals(List.of(), kafka.faults());
  }
}
