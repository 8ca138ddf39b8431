package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.kafka.core.ConsumerFactory;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.context.EmbeddedKafka;
import org.springframework.kafka.test.utils.KafkaTestUtils;
import org.springframework.test.annotation.DirtiesContext;

@SpringBootTest(properties = {
  "spring.kafka.bootstrap-servers=${spring.embedded.kafka.brokers}",
  "spring.kafka.producer.transaction-id-prefix=shop-",
  "spring.kafka.consumer.isolation-level=read_committed"})
@EmbeddedKafka(partitions = 1, topics = {"orders", "invoices"}, brokerProperties = "transaction.state.log.min.isr=1")
@DirtiesContext
class TransactionTest {
  @Autowired KafkaTemplate<String, String> template;
  @Autowired ConsumerFactory<String, String> consumers;
  @Autowired EmbeddedKafkaBroker broker;

  @Test
  void abortedOrderGetsNoInvoice() {
    assertThrows(IllegalStateException.class, () -> template.executeInTransaction(t -> {
      t.send("orders", "coffee").join();
      throw new IllegalStateException("sold out");
    }));
    template.executeInTransaction(t -> t.send("orders", "tea"));
    try (var consumer = consumers.createConsumer("test", "")) {
      broker.consumeFromAnEmbeddedTopic(consumer, "invoices");
      assertEquals("invoice for tea", KafkaTestUtils.getSingleRecord(consumer, "invoices").value());
    }
  }
}
