package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.github.zkcontroller.Cluster;
import io.github.zkcontroller.ClusterException;
import io.github.zkcontroller.KafkaCluster;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.Test;

class InvoicesTest {
  static void sendInvoice(Cluster kafka) throws Exception {
    Map<String, Object> settings = Map.of("bootstrap.servers", kafka.bootstrapServers());
    try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
      producer.send(new ProducerRecord<>("invoices", "5")).get();
    }
  }

  @Test
  @KafkaCluster(topics = "invoices:3:3")
  void waitSucceedsOnlyAfterTheCommit(Cluster kafka) throws Exception {
    sendInvoice(kafka);
    Map<String, Object> settings = Map.of("bootstrap.servers", kafka.bootstrapServers(), "group.id", "billing",
        "auto.offset.reset", "earliest", "enable.auto.commit", "false");
    try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of("invoices"));
      assertEquals(1, consumer.poll(Duration.ofMinutes(1)).count());
      assertThrows(ClusterException.class, () -> kafka.waitUntilCommitted("billing", "invoices", Duration.ofSeconds(1)));

      consumer.commitSync();
      kafka.waitUntilCommitted("billing", "invoices");
    }
  }
}
