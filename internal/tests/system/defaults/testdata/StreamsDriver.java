import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.*;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.kstream.Repartitioned;

/** Carries out the commands "streams" and "close" of ../doc.go with Kafka Streams. */
public class StreamsDriver {
  static final Map<String, KafkaStreams> applications = new ConcurrentHashMap<>();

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
      if (command.equals("streams")) {
        applications.put(name, new KafkaStreams(countWords(), config(args)));
        applications.get(name).start();
      } else {
        applications.remove(name).close();
      }
      System.out.println(name + " ok");
    } catch (Exception e) {
      System.out.println(name + " failed " + e);
    }
  }

  static Properties config(List<String> args) {
    Properties config = new Properties();
    config.put("application.id", "words");
    config.put("bootstrap.servers", args.get(0));
    config.put("default.key.serde", Serdes.StringSerde.class);
    config.put("default.value.serde", Serdes.StringSerde.class);
    for (String setting : args.subList(1, args.size())) {
      config.put(setting.split("=")[0], setting.split("=")[1]);
    }
    return config;
  }

  /** A count stays in the cache until a commit, so it reaches the last repartition topic just as the input is committed. */
  static Topology countWords() {
    StreamsBuilder builder = new StreamsBuilder();
    builder.<String, String>stream("lines")
        .flatMapValues(line -> List.of(line.split(" ")))
        .groupBy((key, word) -> word)
        .count()
        .toStream()
        .mapValues((word, count) -> word + "=" + count)
        .repartition(Repartitioned.as("last"))
        .to("counts");
    return builder.build();
  }
}
