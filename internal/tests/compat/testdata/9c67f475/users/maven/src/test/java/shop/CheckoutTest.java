package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.github.zkcontroller.Cluster;
import io.github.zkcontroller.KafkaCluster;
import io.github.zkcontroller.Loss;
import io.github.zkcontroller.Only;
import java.nio.file.Files;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.Test;

class CheckoutTest {
  /** Returns the order's offset. */
  static long send(Cluster kafka, int partition, Map<?, ?> settings) throws Exception {
    var all = new Properties();
    all.putAll(settings);
    all.putAll(Map.of("bootstrap.servers", kafka.bootstrapServers(), "client.id", "checkout"));
    try (var producer = new KafkaProducer<>(all, new StringSerializer(), new StringSerializer())) {
      return producer.send(new ProducerRecord<>("orders", partition, null, "tea")).get().offset();
    }
  }

  @Test
  @KafkaCluster(topics = "orders:2:3")
  void onlyTheSecondOrderOfAPartitionIsRefused(Cluster kafka) throws Exception {
    kafka.fail("Produce", "MESSAGE_TOO_LARGE", Cluster.UNTIL_CLEARED,
        Only.partition("orders-1"), Only.clientId("checkout"), Only.skip(1), Only.named("big"));
    assertEquals(0, send(kafka, 0, Map.of()));
    assertEquals(0, send(kafka, 1, Map.of()));
    assertEquals(1, kafka.missedFaults().size());
    assertThrows(ExecutionException.class, () -> send(kafka, 1, Map.of()));
    kafka.waitForHits("big", 1);
    kafka.clearRequestFaults();
    assertEquals(1, send(kafka, 1, Map.of()));
    assertEquals(1, kafka.hits("big"));
  }

  @Test
  @KafkaCluster(topics = "orders:1:2", settings = "replica.lag.time.max.ms=600000")
  void orderWithAcks1IsLost(Cluster kafka) throws Exception {
    List<Integer> isr = kafka.isr("orders", 0);
    kafka.pause(isr.get(1));
    assertEquals(0, send(kafka, 0, Map.of("acks", "1")));
    kafka.kill(isr.get(0));
    Loss loss = kafka.lostRecords().get(0);
    assertEquals(1, loss.records());
    assertEquals("checkout", loss.clientId());
    assertEquals(isr.get(1), loss.leader());
  }

  @Test
  @KafkaCluster(topics = "orders:1:3", secure = true)
  void aliceOrdersOnASecuredCluster(Cluster kafka) throws Exception {
    var alice = new Properties();
    try (var file = Files.newBufferedReader(kafka.secureDir().resolve("alice.properties"))) {
      alice.load(file);
    }
    kafka.kill(kafka.leader("orders", 0));
    assertEquals(0, send(kafka, 0, alice));
  }
}
