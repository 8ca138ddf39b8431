package io.github.zkcontroller.tests;

import static java.lang.Integer.parseInt;
import static java.util.stream.Collectors.joining;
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
    return switch (name) {
      case "listener" -> listener(a[0]);
      case "controller" -> kafka.controller();
      case "leader" -> kafka.leader(a[0], parseInt(a[1]));
      case "isr" -> kafka.isr(a[0], parseInt(a[1])).stream().sorted().map(String::valueOf).collect(joining(" "));
      case "replicas" -> kafka.replicas(a[0], parseInt(a[1])).stream().map(String::valueOf).collect(joining(" "));
      case "wait-other-leader" -> kafka.waitForLeaderOtherThan(a[0], parseInt(a[1]), parseInt(a[2]), limit);
      case "coordinator" -> kafka.coordinator(a[0]);
      case "fault" -> kafka.fault(a[0], fields(a));
      case "faults" -> kafka.faults().stream().map(f -> f.get("op") + ":" + ((Number) f.get("broker")).intValue()).collect(joining(" "));
      case "last-fault" ->
          kafka.timeline().stream().filter(line -> line.contains("  all brokers: ")).toList().getLast().split("  ", 2)[1];
      case "hits" -> kafka.hits(a[0]);
      case "last-missed" -> kafka.missedFaults().getLast();
      case "add-broker" -> a.length > 0 ? kafka.addBroker(a[0]) : kafka.addBroker();
      case "change-address" -> kafka.changeAddress(parseInt(a[0]));
      case "records" -> kafka.records(a[0]).stream().map(CallsTest::describe).collect(joining(" "));
      case "lost" ->
          kafka.lostRecords().stream()
              .map(l -> l.topic() + "-" + l.partition() + ":" + l.firstOffset() + "-" + l.lastOffset()).collect(joining(" "));
      default -> {
        act(name, a, limit);
        yield null;
      }
    };
  }

  /** Makes a call that has no result. */
  private void act(String name, String[] a, Duration limit) {
    switch (name) {
      case "produce" -> produce(a[0], a[1], a[2]);
      case "new" -> {
        close();
        kafka = Cluster.start(Arrays.stream(a).map(CallsTest::flag).toArray(String[]::new));
      }
      case "kill" -> kafka.kill(parseInt(a[0]));
      case "stop" -> kafka.stop(parseInt(a[0]));
      case "start" -> kafka.start(parseInt(a[0]));
      case "restart" -> kafka.restart(parseInt(a[0]));
      case "pause" -> kafka.pause(parseInt(a[0]));
      case "resume" -> kafka.resume(parseInt(a[0]));
      case "freeze" -> kafka.freeze(parseInt(a[0]));
      case "thaw" -> kafka.thaw(parseInt(a[0]));
      case "cut-zookeeper" -> kafka.cutZooKeeper(parseInt(a[0]));
      case "mend" -> kafka.mend(parseInt(a[0]));
      case "wait-isr" -> kafka.waitForIsr(a[0], parseInt(a[1]), Arrays.stream(a[2].split(",")).map(Integer::valueOf).toList(), limit);
      case "wait-group" -> kafka.waitForGroup(a[0], parseInt(a[1]), limit);
      case "wait-reading" -> kafka.waitUntilReading(a[0], parseInt(a[1]), limit);
      case "wait-committed" -> kafka.waitUntilCommitted(a[0], a[1], limit);
      case "wait-commit" -> kafka.waitForCommit(a[0], a[1], parseInt(a[2]), parseInt(a[3]), limit);
      case "heal" -> kafka.heal();
      case "reset" -> kafka.reset();
      case "fail" -> kafka.fail(a[0], a[1]);
      case "fail-topic" -> kafka.fail(a[0], a[1], Only.topic(a[2]));
      case "lose-answer" -> kafka.loseAnswer(a[0]);
      case "kill-at" -> kafka.killAt(a[0], Only.topic(a[1]));
      case "aim" ->
          kafka.fail(a[0], a[1], Only.partition(a[2]), Only.group(a[3]), Only.transactionalId(a[4]), Only.clientId(a[5]), Only.skip(parseInt(a[6])),
              Only.named(a[7]));
      case "wait-hits" -> kafka.waitForHits(a[0], parseInt(a[1]), limit);
      case "clear-requests" -> kafka.clearRequestFaults();
      case "create-topic" -> kafka.createTopic(a[0], parseInt(a[1]), parseInt(a[2]), pairs(a));
      case "delete-topic" -> kafka.deleteTopic(a[0]);
      case "move-leader" -> kafka.moveLeader(a[0], parseInt(a[1]), parseInt(a[2]));
      case "reassign" -> kafka.reassign(a[0], parseInt(a[1]), Arrays.stream(a).skip(2).map(Integer::valueOf).toList());
      case "wait-reassignment" -> kafka.waitForReassignment(a[0], parseInt(a[1]), limit);
      default -> throw new IllegalArgumentException("the table has the unknown call " + name);
    }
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
    var header = r.headers().getFirst();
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
