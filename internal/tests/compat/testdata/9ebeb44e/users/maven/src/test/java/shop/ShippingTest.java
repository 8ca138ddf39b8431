package shop;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;

import io.github.zkcontroller.Cluster;
import io.github.zkcontroller.KafkaCluster;
import io.github.zkcontroller.StoredRecord;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.Test;

class ShippingTest {
  static void send(String servers) throws Exception {
    Map<String, Object> settings = Map.of("bootstrap.servers", servers);
    try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
      var order = new ProducerRecord<>("orders", "alice", "tea");
      order.headers().add("gift", new byte[] {1});
      producer.send(order).get();
    }
  }

  @Test
  @KafkaCluster(topics = "orders:1:3")
  void orderOutlivesItsLeaderButNotAReset(Cluster kafka) throws Exception {
    send(kafka.bootstrapServersOn("PLAINTEXT"));
    kafka.kill(kafka.replicas("orders", 0).get(0));
    StoredRecord order = kafka.records("orders").get(0);
    assertEquals(0, order.offset());
    assertEquals("alice", order.keyText());
    assertEquals("tea", order.valueText());
    assertArrayEquals(new byte[] {1}, order.headers().get(0).getValue());
    assertEquals(List.of(), kafka.lostRecordsStrict());
    kafka.reset();
    assertEquals(List.of(), kafka.records("orders"));
    assertEquals(3, kafka.isr("orders", 0).size());
  }

  @Test
  @KafkaCluster(topics = "orders:1:3", consumerProtocol = true)
  void shippingUsesTheConsumerProtocol(Cluster kafka) throws Exception {
    send(kafka.bootstrapServers());
    Map<String, Object> settings = Map.of("bootstrap.servers", kafka.bootstrapServers(),
        "group.id", "shipping", "group.protocol", "consumer", "auto.offset.reset", "earliest");
    try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of("orders"));
      assertEquals("tea", consumer.poll(Duration.ofMinutes(1)).iterator().next().value());
    }
  }
}
