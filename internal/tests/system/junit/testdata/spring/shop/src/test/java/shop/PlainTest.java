package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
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
      application.createTopics(Stream.of("bills", "taxes", "fees", "tips").map(PlainTest::topic).toList()).all().get();
    }
    assertThrows(KafkaException.class, () -> broker.addTopics("tips", "gifts"));
    assertEquals(Set.of("stock", "returns"), broker.getTopics());
    assertInstanceOf(TopicExistsException.class, broker.addTopicsWithResults("bills").get("bills").getCause());
    assertInstanceOf(TopicExistsException.class, broker.addTopicsWithResults(topic("taxes")).get("taxes").getCause());
    assertThrows(KafkaException.class, () -> broker.addTopics(topic("fees")));
    assertEquals(Set.of("stock", "returns", "bills", "taxes", "fees"), broker.getTopics());
    try (var consumer = new KafkaConsumer<Integer, String>(KafkaTestUtils.consumerProps(broker.getBrokersAsString(), "bills", "false"))) {
      broker.consumeFromAnEmbeddedTopic(consumer, "bills");
      assertEquals(1, consumer.assignment().size());
    }
  }

  private static NewTopic topic(String name) {
    return new NewTopic(name, 1, (short) 1);
  }
}
