import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.Future;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

/** Carries out the commands of ../doc.go with Kafka's Java client. */
public class Driver {
  static Producer<String, String> producer;
  static Consumer<String, String> consumer;
  static final List<String> events = new ArrayList<>();

  public static void main(String[] args) throws Exception {
    BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = in.readLine()) != null; ) {
      try {
        System.out.println(run(line.split(" ")));
      } catch (Exception e) {
        System.out.println(name(e));
      }
    }
  }

  static String name(Throwable e) {
    return e.getCause() == null ? e.getClass().getSimpleName() : name(e.getCause());
  }

  static String run(String[] words) {
    switch (words[0]) {
      case "producer":
        startProducer(words[1], words[2], words[3]);
        break;
      case "send":
        return send(words[1], Integer.parseInt(words[2]), Integer.parseInt(words[3]));
      case "begin":
        producer.beginTransaction();
        break;
      case "commit":
        producer.commitTransaction();
        break;
      case "consumer":
        startConsumer(words[1], words[2]);
        break;
      case "await":
        return await(words[1]);
      case "close":
        if (producer != null) producer.close(Duration.ZERO);
        if (consumer != null) consumer.close();
        producer = null;
        consumer = null;
        events.clear();
        break;
      default:
        throw new IllegalArgumentException(words[0]);
    }
    return "ok";
  }

  static void startProducer(String servers, String mode, String id) {
    Map<String, Object> config = new HashMap<>(Map.of("bootstrap.servers", servers));
    config.putAll(Map.<String, Map<String, Object>>of(
        "once", Map.of("enable.idempotence", false, "retries", 0),
        "twice", Map.of("enable.idempotence", false, "retries", 1, "request.timeout.ms", 1000),
        "idempotent", Map.of(),
        "transactional", Map.of("transactional.id", id)).get(mode));
    producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
    if (mode.equals("transactional")) producer.initTransactions();
  }

  static String send(String topic, int first, int count) {
    List<Future<RecordMetadata>> sent = new ArrayList<>();
    for (int n = first; n < first + count; n++) {
      sent.add(producer.send(new ProducerRecord<>(topic, 0, String.valueOf(n), "v".repeat(1000))));
    }
    Set<String> results = new TreeSet<>();
    for (Future<RecordMetadata> result : sent) {
      try {
        result.get();
        results.add("ok");
      } catch (Exception e) {
        results.add(name(e));
      }
    }
    return String.join(" ", results);
  }

  static void startConsumer(String servers, String topic) {
    consumer = new KafkaConsumer<>(Map.of("bootstrap.servers", servers, "group.id", topic, "auto.offset.reset", "earliest",
        "enable.auto.commit", false, "heartbeat.interval.ms", 200), new StringDeserializer(), new StringDeserializer());
    consumer.subscribe(List.of(topic), new ConsumerRebalanceListener() {
      public void onPartitionsAssigned(Collection<TopicPartition> partitions) { events.add("assigned"); }
      public void onPartitionsRevoked(Collection<TopicPartition> partitions) { events.add("revoked"); }
      public void onPartitionsLost(Collection<TopicPartition> partitions) { events.add("lost"); }
    });
  }

  static String await(String event) {
    while (!events.contains(event)) {
      consumer.poll(Duration.ofMillis(50)).forEach(record -> events.add("read-" + record.key()));
    }
    List<String> seen = events.subList(0, events.indexOf(event) + 1);
    String answer = String.join(" ", seen);
    seen.clear();
    return answer;
  }
}
