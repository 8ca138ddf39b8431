import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.WakeupException;
import org.apache.kafka.common.serialization.*;

/** Carries out the commands of ../doc.go with Kafka's Java client. */
public class Driver {
  static final Map<String, AutoCloseable> clients = new ConcurrentHashMap<>();

  public static void main(String[] args) throws Exception {
    System.err.println("ready");
    BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = in.readLine()) != null; ) {
      List<String> words = List.of(line.split(" "));
      new Thread(() -> answer(words.get(0), words.get(1), words.subList(2, words.size()))).start();
    }
  }

  static void answer(String name, String command, List<String> args) {
    try {
      switch (command) {
        case "producer":
          clients.put(name, new KafkaProducer<>(config(args, 1), new StringSerializer(), new StringSerializer()));
          break;
        case "write":
          write(name, args.get(0), args.subList(1, args.size()));
          break;
        case "consumer":
          clients.put(name, startConsumer(name, args));
          break;
        case "close":
          clients.remove(name).close();
          break;
        default:
          throw new IllegalArgumentException(command);
      }
      System.out.println(name + " ok");
    } catch (Exception e) {
      System.out.println(name + " failed " + e);
    }
  }

  static Map<String, Object> config(List<String> args, int firstSetting) {
    Map<String, Object> config = new HashMap<>(Map.of("bootstrap.servers", args.get(0)));
    for (String setting : args.subList(firstSetting, args.size())) {
      config.put(setting.split("=")[0], setting.split("=")[1]);
    }
    return config;
  }

  @SuppressWarnings("unchecked")
  static void write(String name, String topic, List<String> values) throws Exception {
    for (String value : values) {
      ((Producer<String, String>) clients.get(name)).send(new ProducerRecord<>(topic, value)).get();
    }
  }

  static AutoCloseable startConsumer(String name, List<String> args) {
    Map<String, Object> config = config(args, 3);
    config.put("group.id", args.get(1));
    Consumer<String, String> consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
    consumer.subscribe(List.of(args.get(2)), new SlowListener());
    Thread polling = new Thread(() -> {
      try (consumer) {
        while (true) {
          consumer.poll(Duration.ofSeconds(1)).forEach(record -> System.out.println(name + " read " + record.value()));
        }
      } catch (WakeupException closed) {
        // This is how another thread ends a consumer.
      }
    });
    polling.start();
    return () -> {
      consumer.wakeup();
      polling.join();
    };
  }

  static class SlowListener implements ConsumerRebalanceListener {
    public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
      try {
        Thread.sleep(400);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }

    public void onPartitionsRevoked(Collection<TopicPartition> partitions) {}
  }
}
