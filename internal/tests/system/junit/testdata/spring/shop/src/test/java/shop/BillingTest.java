package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;

import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.context.EmbeddedKafka;
import org.springframework.kafka.test.utils.KafkaTestUtils;

@SpringBootTest
@EmbeddedKafka(topics = {"orders", "invoices"})
class BillingTest {
  @Autowired KafkaTemplate<String, String> template;
  @Autowired EmbeddedKafkaBroker broker;

  @Test
  void orderGetsAnInvoice() {
    try (var consumer = new KafkaConsumer<Integer, String>(KafkaTestUtils.consumerProps(broker.getBrokersAsString(), "test", "false"))) {
      broker.consumeFromAnEmbeddedTopic(consumer, "invoices");
      template.send("orders", "tea");
      assertEquals("invoice for tea", KafkaTestUtils.getSingleRecord(consumer, "invoices").value());
    }
  }
}
