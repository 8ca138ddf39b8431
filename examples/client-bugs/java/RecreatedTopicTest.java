import static org.junit.jupiter.api.Assertions.assertEquals;

import io.github.zkcontroller.Cluster;
import io.github.zkcontroller.KafkaCluster;
import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.Test;

/**
 * KAFKA-13488, https://github.com/apache/kafka/pull/11552
 *
 * <p>A topic that is deleted and created again starts at leader epoch 0. A producer that saw it missing
 * keeps the old epoch, and ignores the new topic's metadata as stale.
 */
@KafkaCluster(topics = "orders:1:3", settings = "auto.create.topics.enable=false")
class RecreatedTopicTest {
  @Test
  void producerWritesToTheNewTopic(Cluster kafka) throws Exception {
    kafka.restart(kafka.leader("orders", 0)); // raises the leader epoch
    var text = new StringSerializer();
    Map<String, Object> config = Map.of("bootstrap.servers", kafka.bootstrapServers(),
        "metadata.max.age.ms", 200, "max.block.ms", 10_000, "request.timeout.ms", 5_000, "delivery.timeout.ms", 10_000);
    try (var producer = new KafkaProducer<>(config, text, text)) {
      producer.send(new ProducerRecord<>("orders", "first")).get();

      kafka.fault("delete-topic", Map.of("topic", "orders"));
      Thread.sleep(2_000); // the producer refreshes its metadata, and finds no topic
      kafka.createTopic("orders", 1, 3);

      assertEquals(0, producer.send(new ProducerRecord<>("orders", "second")).get().offset());
    }
  }
}
