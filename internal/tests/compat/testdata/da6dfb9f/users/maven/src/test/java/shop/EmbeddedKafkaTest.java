package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.github.zkcontroller.Cluster;
import io.github.zkcontroller.spring.EmulatedKafkaBroker;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.context.EmbeddedKafka;

@SpringBootTest
@EmbeddedKafka(count = 3, partitions = 1, topics = "orders")
class EmbeddedKafkaTest {
  @Autowired KafkaTemplate<String, String> template;
  @Autowired EmbeddedKafkaBroker broker;

  @Test
  void templateOutlivesTheLeader() throws Exception {
    assertEquals(0, template.send("orders", "tea").get().getRecordMetadata().offset());
    Cluster kafka = ((EmulatedKafkaBroker) broker).cluster();
    kafka.kill(kafka.leader("orders", 0));
    assertEquals(1, template.send("orders", "milk").get().getRecordMetadata().offset());
  }
}
