package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.github.zkcontroller.Cluster;
import io.github.zkcontroller.KafkaCluster;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.test.annotation.DirtiesContext;

@SpringBootTest(properties = "spring.kafka.client-id=shop")
@KafkaCluster(topics = "orders:1:3", perClass = true)
@DirtiesContext
class TemplateTest {
  @Autowired KafkaTemplate<String, String> template;

  @Test
  void templateWritesToTheCluster(Cluster kafka) throws Exception {
    assertEquals(kafka.bootstrapServers(), System.getProperty("spring.kafka.bootstrap-servers"));
    assertEquals(0, OrdersTest.send(kafka, "tea"));
    assertEquals(1, template.send("orders", "milk").get().getRecordMetadata().offset());
  }
}
