package io.github.zkcontroller.tests;

import static java.lang.Integer.parseInt;
import static java.util.stream.Collectors.joining;
import static java.util.stream.Collectors.toList;
import static java.util.stream.Collectors.toMap;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.zkcontroller.Cluster;
import io.github.zkcontroller.ClusterException;
import io.github.zkcontroller.Only;
import io.github.zkcontroller.StoredRecord;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Makes the calls of the table in the property calls.table, which must give the same results in Go and Python. */
class CallsTest {
  private static final String ERROR = " error: ";
  private Cluster kafka;

  @AfterEach
  void close() {
    if (kafka != null) {
      kafka.close();
    }
  }

  @Test
  void table() throws IOException {
    List<String> lines = new ArrayList<>(Files.readAllLines(Path.of(System.getProperty("calls.table"))));
    lines.removeIf(line -> line.isEmpty() || line.startsWith("#"));
    assertTrue(lines.size() >= 30, "the table is too short");
    List<String> wrong = new ArrayList<>();
    for (String line : lines) {
      String[] sides = line.split(" =>", 2);
      String[] words = sides[0].split(" ");
      boolean hasResult = sides.length > 1;
      boolean fails = hasResult && sides[1].startsWith(ERROR);
      try {
        Object got = call(words[0], Arrays.copyOfRange(words, 1, words.length));
        if (fails || hasResult && !String.valueOf(got).equals(sides[1].strip())) {
          wrong.add(line + "\nhas the result " + got);
        }
      } catch (ClusterException e) {
        if (!fails || !e.getMessage().contains(sides[1].substring(ERROR.length()))) {
          wrong.add(line + "\nhas the error " + e.getMessage());
        }
      }
    }
    assertTrue(wrong.isEmpty(), String.join("\n", wrong));
  }

  private Object call(String name, String[] a) {
    Duration limit = name.startsWith("wait-") ? Duration.ofMillis(parseInt(a[a.length - 1])) : null;
    switch (name) {
      case "listener": return listener(a[0]);
      case "controller": return kafka.controller();
      case "leader": return kafka.leader(a[0], parseInt(a[1]));
      case "isr": return kafka.isr(a[0], parseInt(a[1])).stream().sorted().map(String::valueOf).collect(joining(" "));
      case "replicas": return kafka.replicas(a[0], parseInt(a[1])).stream().map(String::valueOf).collect(joining(" "));
      case "wait-other-leader": return kafka.waitForLeaderOtherThan(a[0], parseInt(a[1]), parseInt(a[2]), limit);
      case "coordinator": return kafka.coordinator(a[0]);
      case "fault": return kafka.fault(a[0], fields(a));
      case "faults": return kafka.faults().stream().map(f -> f.get("op") + ":" + ((Number) f.get("broker")).intValue()).collect(joining(" "));
      case "last-fault":
        return kafka.timeline().stream().filter(line -> line.contains("  all brokers: ")).reduce((x, y) -> y).orElseThrow().split("  ", 2)[1];
      case "hits": return kafka.hits(a[0]);
      case "last-missed": return kafka.missedFaults().stream().reduce((x, y) -> y).orElseThrow();
      case "add-broker": return a.length > 0 ? kafka.addBroker(a[0]) : kafka.addBroker();
      case "change-address": return kafka.changeAddress(parseInt(a[0]));
      case "records": return kafka.records(a[0]).stream().map(CallsTest::describe).collect(joining(" "));
      case "lost":
        return kafka.lostRecords().stream()
            .map(l -> l.topic() + "-" + l.partition() + ":" + l.firstOffset() + "-" + l.lastOffset()).collect(joining(" "));
      case "produce": produce(a[0], a[1], a[2]); break;
      case "new":
        close();
        kafka = Cluster.start(Arrays.stream(a).map(CallsTest::flag).toArray(String[]::new));
        break;
      case "kill": kafka.kill(parseInt(a[0])); break;
      case "stop": kafka.stop(parseInt(a[0])); break;
      case "start": kafka.start(parseInt(a[0])); break;
      case "restart": kafka.restart(parseInt(a[0])); break;
      case "pause": kafka.pause(parseInt(a[0])); break;
      case "resume": kafka.resume(parseInt(a[0])); break;
      case "freeze": kafka.freeze(parseInt(a[0])); break;
      case "thaw": kafka.thaw(parseInt(a[0])); break;
      case "cut-zookeeper": kafka.cutZooKeeper(parseInt(a[0])); break;
      case "mend": kafka.mend(parseInt(a[0])); break;
      case "wait-isr": kafka.waitForIsr(a[0], parseInt(a[1]), Arrays.stream(a[2].split(",")).map(Integer::valueOf).collect(toList()), limit); break;
      case "wait-group": kafka.waitForGroup(a[0], parseInt(a[1]), limit); break;
      case "wait-reading": kafka.waitUntilReading(a[0], parseInt(a[1]), limit); break;
      case "wait-committed": kafka.waitUntilCommitted(a[0], a[1], limit); break;
      case "wait-commit": kafka.waitForCommit(a[0], a[1], parseInt(a[2]), parseInt(a[3]), limit); break;
      case "heal": kafka.heal(); break;
      case "reset": kafka.reset(); break;
      case "fail": kafka.fail(a[0], a[1]); break;
      case "fail-topic": kafka.fail(a[0], a[1], Only.topic(a[2])); break;
      case "lose-answer": kafka.loseAnswer(a[0]); break;
      case "kill-at": kafka.killAt(a[0], Only.topic(a[1])); break;
      case "aim":
        kafka.fail(a[0], a[1], Only.partition(a[2]), Only.group(a[3]), Only.transactionalId(a[4]), Only.clientId(a[5]), Only.skip(parseInt(a[6])),
            Only.named(a[7]));
        break;
      case "wait-hits": kafka.waitForHits(a[0], parseInt(a[1]), limit); break;
      case "clear-requests": kafka.clearRequestFaults(); break;
      case "create-topic": kafka.createTopic(a[0], parseInt(a[1]), parseInt(a[2]), pairs(a)); break;
      case "delete-topic": kafka.deleteTopic(a[0]); break;
      case "move-leader": kafka.moveLeader(a[0], parseInt(a[1]), parseInt(a[2])); break;
      case "reassign": kafka.reassign(a[0], parseInt(a[1]), Arrays.stream(a).skip(2).map(Integer::valueOf).collect(toList())); break;
      case "wait-reassignment": kafka.waitForReassignment(a[0], parseInt(a[1]), limit); break;
      default: throw new IllegalArgumentException("the table has the unknown call " + name);
    }
    return null;
  }

  private void produce(String topic, String key, String value) {
    var text = new StringSerializer();
    var record = new ProducerRecord<>(topic, key.equals("-") ? null : key, value.equals("-") ? null : value);
    record.headers().add("h", new byte[] {'x'});
    try (var producer = new KafkaProducer<>(Map.of("bootstrap.servers", kafka.bootstrapServers(), "acks", "1"), text, text)) {
      producer.send(record); // close waits for the answer
    }
  }

  private static String describe(StoredRecord r) {
    var header = r.headers().get(0);
    return r.partition() + "/" + r.offset() + ":" + Objects.toString(r.keyText(), "-") + "=" + Objects.toString(r.valueText(), "-") + ","
        + header.getKey() + "=" + (char) header.getValue()[0];
  }

  private static String flag(String word) {
    return word.split("=")[0].contains(":") ? "--topic=" + word : "--set=" + word.replace('+', ' ');
  }

  private String listener(String name) {
    String servers = kafka.bootstrapServersOn(name);
    return servers.split(",").length + (servers.equals(kafka.bootstrapServers()) ? " bootstrap" : " other");
  }

  /** Returns the words of the form KEY=VALUE. */
  private static Map<String, String> pairs(String[] words) {
    return Arrays.stream(words).map(word -> word.split("=", 2)).filter(p -> p.length == 2).collect(toMap(p -> p[0], p -> p[1]));
  }

  private static Map<String, Object> fields(String[] words) {
    Map<String, Object> fields = new HashMap<>();
    pairs(words).forEach((key, value) ->
        fields.put(key, key.equals("partitions") ? List.of(value.split(",")) : value.matches("\\d+") ? Integer.valueOf(value) : value));
    return fields;
  }
}
