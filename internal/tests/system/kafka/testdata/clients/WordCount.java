import java.util.Arrays;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;

/** Counts the words of the topic "lines" into "counts", exactly once. Usage: java WordCount.java STATE-DIR BOOTSTRAP */
public class WordCount {
    public static void main(String[] args) {
        Properties p = new Properties();
        p.put("application.id", "wordcount");
        p.put("state.dir", args[0]);
        p.put("bootstrap.servers", args[1]);
        p.put("processing.guarantee", "exactly_once_v2");
        p.put("default.key.serde", Serdes.StringSerde.class);
        p.put("default.value.serde", Serdes.StringSerde.class);
        p.put("statestore.cache.max.bytes", 0); // every count is written
        p.put("commit.interval.ms", 500);
        p.put("session.timeout.ms", 10000); // how long a killed instance keeps its tasks
        p.put("transaction.timeout.ms", 20000);

        StreamsBuilder builder = new StreamsBuilder();
        builder.<String, String>stream("lines")
                .flatMapValues(line -> Arrays.asList(line.split(" ")))
                .groupBy((key, word) -> word)
                .count()
                .toStream()
                .mapValues(count -> count.toString())
                .to("counts");
        new KafkaStreams(builder.build(), p).start();
    }
}
