package io.github.zkcontroller.tests;

import static io.github.zkcontroller.tests.ClusterTest.PATIENCE;
import static io.github.zkcontroller.tests.ClusterTest.assertContains;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.github.zkcontroller.Cluster;
import io.github.zkcontroller.ClusterException;
import io.github.zkcontroller.KafkaCluster;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.ListTopicsOptions;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.Test;

/** Reassignments that a test holds. */
@KafkaCluster(topics = {"orders:1:3", "audit:1:4"}, brokers = 4)
class ReassignmentTest {
  private static final TopicPartition AUDIT = new TopicPartition("audit", 0);

  @Test
  void serviceCommitsDuringAHoldAndSurvivesTheLeader(Cluster kafka) throws Exception {
    List<Integer> old = kafka.replicas("orders", 0);
    int spare = kafka.brokers().keySet().stream().filter(broker -> !old.contains(broker)).findFirst().orElseThrow();
    List<Integer> target = List.of(spare, old.get(1), old.get(2));
    Map<String, Object> settings = Map.of("bootstrap.servers", kafka.bootstrapServers(), "transactional.id", "shop");
    try (var service = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
        var consumer = consumer(kafka)) {
      service.initTransactions();
      commit(service, consumer.groupMetadata(), "before");

      kafka.reassignAndHold("orders", 0, target);
      commit(service, consumer.groupMetadata(), "during");
      assertEquals(Set.copyOf(old), Set.copyOf(kafka.isr("orders", 0)));
      assertEquals(List.of("orders-0"), underReplicated(kafka));

      kafka.kill(old.get(0));
      commit(service, consumer.groupMetadata(), "after the kill");
      assertFalse(kafka.isr("orders", 0).contains(spare), "the hold has ended");

      kafka.waitForReassignment("orders", 0);
      assertEquals(target, kafka.replicas("orders", 0));
      kafka.moveLeader("orders", 0, spare); // so that the records come from the new replica
      consumer.assign(List.of(new TopicPartition("orders", 0)));
      List<String> read = new ArrayList<>();
      while (read.size() < 3) {
        consumer.poll(PATIENCE).forEach(record -> read.add(record.value()));
      }
      assertEquals(List.of("before", "during", "after the kill"), read);
    }
    assertEquals(List.of(), kafka.lostRecords());
  }

  @Test
  void planWithoutANewReplicaCannotBeHeld(Cluster kafka) {
    List<Integer> old = kafka.replicas("orders", 0);
    ClusterException refusal = assertThrows(ClusterException.class, () -> kafka.reassignAndHold("orders", 0, old.subList(1, 3)));
    assertContains(refusal.getMessage(), "one more broker");
    assertEquals(old, kafka.replicas("orders", 0));
    assertEquals(List.of(), kafka.faults());
  }

  /** Writes to both topics and commits an offset, so that the transaction needs both internal topics too. */
  private static void commit(KafkaProducer<String, String> service, ConsumerGroupMetadata group, String value) throws Exception {
    service.beginTransaction();
    service.send(new ProducerRecord<>("orders", value));
    long offset = service.send(new ProducerRecord<>(AUDIT.topic(), value)).get().offset();
    service.sendOffsetsToTransaction(Map.of(AUDIT, new OffsetAndMetadata(offset)), group);
    service.commitTransaction();
  }

  private static KafkaConsumer<String, String> consumer(Cluster kafka) {
    Map<String, Object> settings = Map.of("bootstrap.servers", kafka.bootstrapServers(), "group.id", "billing",
        "isolation.level", "read_committed", "auto.offset.reset", "earliest");
    return new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
  }

  /** Returns the partitions, also of the internal topics, whose ISR lacks a replica. */
  private static List<String> underReplicated(Cluster kafka) throws Exception {
    try (Admin admin = Admin.create(Map.of("bootstrap.servers", kafka.bootstrapServers()))) {
      Set<String> topics = admin.listTopics(new ListTopicsOptions().listInternal(true)).names().get();
      assertEquals(Set.of("orders", "audit", "__consumer_offsets", "__transaction_state"), topics);
      List<String> found = new ArrayList<>();
      for (var topic : admin.describeTopics(topics).allTopicNames().get().values()) {
        for (var partition : topic.partitions()) {
          // The brokers' metadata may lag, so ask the fixture.
          if (kafka.isr(topic.name(), partition.partition()).size() < kafka.replicas(topic.name(), partition.partition()).size()) {
            found.add(topic.name() + "-" + partition.partition());
          }
        }
      }
      return found;
    }
  }
}
