package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.util.Map;
import java.util.Set;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.errors.TopicExistsException;
import org.junit.jupiter.api.Test;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.context.EmbeddedKafka;
import org.springframework.kafka.test.utils.KafkaTestUtils;

/** Has no Spring context. */
@EmbeddedKafka(partitions = 3, topics = "stock", bootstrapServersProperty = "shop.brokers")
class PlainTest {
  @Test
  void readsOnlyNewRecords(EmbeddedKafkaBroker broker) throws Exception {
    try (var producer = new KafkaProducer<Integer, String>(KafkaTestUtils.producerProps(System.getProperty("shop.brokers")));
        var consumer = new KafkaConsumer<Integer, String>(KafkaTestUtils.consumerProps(broker.getBrokersAsString(), "test", "false"))) {
      producer.send(new ProducerRecord<>("stock", "old")).get();
      broker.consumeFromAnEmbeddedTopic(consumer, true, "stock");
      producer.send(new ProducerRecord<>("stock", "new")).get();
      assertEquals("new", KafkaTestUtils.getSingleRecord(consumer, "stock").value());
      assertEquals(3, consumer.assignment().size());
    }
  }

  @Test
  void addsTopics(EmbeddedKafkaBroker broker) throws Exception {
    broker.addTopics(new NewTopic("returns", 1, (short) 1));
    assertEquals(Set.of("stock", "returns"), broker.getTopics());
    assertThrows(KafkaException.class, () -> broker.addTopics("stock"));
    assertThrows(IllegalArgumentException.class, () -> broker.addTopics(new NewTopic("stock", 1, (short) 1)));
    assertInstanceOf(TopicExistsException.class, broker.addTopicsWithResults("stock").get("stock").getCause());

    try (var application = Admin.create(Map.of("bootstrap.servers", broker.getBrokersAsString()))) {
      application.createTopics(Set.of(new NewTopic("bills", 1, (short) 1))).all().get();
    }
    assertThrows(KafkaException.class, () -> broker.addTopics("bills"));
    assertEquals(Set.of("stock", "returns"), broker.getTopics());
    assertThrows(KafkaException.class, () -> broker.addTopics("bills", "gifts"));
    assertEquals(Set.of("stock", "returns", "gifts"), broker.getTopics());
  }
}
