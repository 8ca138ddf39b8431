package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.github.zkcontroller.Cluster;
import io.github.zkcontroller.KafkaCluster;
import org.junit.jupiter.api.Test;
import org.springframework.boot.test.context.SpringBootTest;

/** Spring Boot reads its Kafka address before the cluster exists, but no bean connects to it. */
@SpringBootTest
@KafkaCluster(topics = "orders:1:3")
class OwnProducerTest {
  @Test
  void orderIsStored(Cluster kafka) throws Exception {
    assertEquals(0, OrdersTest.send(kafka, "tea"));
  }
}
