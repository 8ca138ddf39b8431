package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.github.zkcontroller.Cluster;
import io.github.zkcontroller.ClusterException;
import io.github.zkcontroller.KafkaCluster;
import io.github.zkcontroller.Only;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.errors.RecordTooLargeException;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.Test;

class OrdersTest {
  /** Returns the order's offset. */
  static long send(Cluster kafka, String order) throws Exception {
    var text = new StringSerializer();
    try (var producer = new KafkaProducer<>(Map.of("bootstrap.servers", kafka.bootstrapServers()), text, text)) {
      return producer.send(new ProducerRecord<>("orders", order)).get().offset();
    }
  }

  @Test
  @KafkaCluster(topics = "orders:1:3:min.insync.replicas=2")
  void ordersOutliveTheirLeader(Cluster kafka) throws Exception {
    assertEquals(0, send(kafka, "tea"));
    int old = kafka.leader("orders", 0);
    kafka.kill(old);
    assertEquals(1, send(kafka, "milk"));
    kafka.start(old);
    kafka.waitForIsr("orders", 0, List.of(1, 2, 3), Duration.ofMinutes(1));
  }

  @Test
  void refusedOrderIsReported() throws Exception {
    try (var kafka = Cluster.start("--brokers", "1")) {
      kafka.createTopic("orders", 1, 1);
      kafka.fail("Produce", "MESSAGE_TOO_LARGE", Only.topic("orders"));
      assertInstanceOf(RecordTooLargeException.class, assertThrows(ExecutionException.class, () -> send(kafka, "tea")).getCause());
      assertEquals(0, send(kafka, "tea"));
      assertThrows(ClusterException.class, () -> kafka.kill(7));
    }
  }
}
