package io.github.zkcontroller.spring;

import static java.util.concurrent.TimeUnit.SECONDS;

import io.github.zkcontroller.Cluster;
import io.github.zkcontroller.ClusterException;
import java.time.Duration;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.TopicExistsException;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.context.EmbeddedKafka;

/** The broker of an {@code @EmbeddedKafka} test. It runs until Spring closes the context, or else until the class ends. */
public final class EmulatedKafkaBroker implements EmbeddedKafkaBroker {
  private static final Duration ASSIGNMENT = Duration.ofSeconds(60);
  private static final String ZOOKEEPER_PROPERTY = "spring.embedded.zookeeper.connect"; // spring-kafka 4 has no constant for it

  private final EmbeddedKafka annotation;
  private final Cluster cluster;
  private final Set<String> topics = ConcurrentHashMap.newKeySet();
  /** The topics that a test has added after the application created them. They are listed too, but may be added again. */
  private final Set<String> adopted = ConcurrentHashMap.newKeySet();
  private volatile int adminTimeout;

  /** Starts the annotation's cluster, and sets Spring's system properties. The function resolves {@code ${...}}. */
  public EmulatedKafkaBroker(EmbeddedKafka annotation, Function<String, String> placeholders) {
    this.annotation = annotation;
    adminTimeout = annotation.adminTimeout();
    Arrays.stream(annotation.topics()).map(placeholders).forEach(topics::add);
    try {
      cluster = new Flags(annotation, placeholders).start();
    } catch (ClusterException e) {
      throw new IllegalStateException(
          "zkcontroller cannot start a cluster with the count, ports and brokerProperties of @EmbeddedKafka: " + e.getMessage(), e);
    }
    try {
      topics.stream().sorted().forEach(topic -> cluster.createTopic(topic, annotation.partitions(), annotation.count()));
    } catch (ClusterException e) {
      cluster.close();
      throw Flags.refusal("topics", e.getMessage());
    }
    // These outlast the cluster. Otherwise a later test would connect to the application's own address.
    System.setProperty(SPRING_EMBEDDED_KAFKA_BROKERS, cluster.bootstrapServers());
    System.setProperty(ZOOKEEPER_PROPERTY, cluster.zookeeper());
    if (!annotation.bootstrapServersProperty().isBlank()) {
      System.setProperty(annotation.bootstrapServersProperty(), cluster.bootstrapServers());
    } else {
      System.setProperty("spring.kafka.bootstrap-servers", cluster.bootstrapServers());
    }
  }

  /** Returns the cluster, in which a test can cause faults. */
  public Cluster cluster() {
    return cluster;
  }

  @Override
  public void destroy() {
    cluster.close();
  }

  @Override
  public String getBrokersAsString() {
    return cluster.bootstrapServers();
  }

  @Override
  public Set<String> getTopics() {
    Set<String> listed = new HashSet<>(topics);
    listed.addAll(adopted);
    return listed;
  }

  @Override
  public int getPartitionsPerTopic() {
    return annotation.partitions();
  }

  @Override
  public EmbeddedKafkaBroker adminTimeout(int seconds) {
    adminTimeout = seconds;
    return this;
  }

  @Override
  public EmbeddedKafkaBroker kafkaPorts(int... ports) {
    throw tooLate("ports");
  }

  @Override
  public EmbeddedKafkaBroker brokerProperties(Map<String, String> properties) {
    throw tooLate("brokerProperties");
  }

  @Override
  public EmbeddedKafkaBroker brokerListProperty(String name) {
    throw tooLate("bootstrapServersProperty");
  }

  private static IllegalStateException tooLate(String attribute) {
    return new IllegalStateException("the cluster is running already; use the attribute " + attribute + " of @EmbeddedKafka");
  }

  @Override
  public void addTopics(String... names) {
    throwFirst(create(withDefaults(names)));
  }

  @Override
  public void addTopics(NewTopic... wanted) {
    throwFirst(addTopicsWithResults(wanted));
  }

  @Override
  public Map<String, Exception> addTopicsWithResults(String... names) {
    return createOrAdopt(withDefaults(names));
  }

  @Override
  public Map<String, Exception> addTopicsWithResults(NewTopic... wanted) {
    // Spring's broker throws for these two mistakes, instead of returning them.
    Set<String> taken = new HashSet<>(topics);
    for (NewTopic topic : wanted) {
      if (!taken.add(topic.name())) {
        throw new IllegalArgumentException("topic already exists: " + topic.name());
      }
      if (topic.replicationFactor() > annotation.count()) {
        throw new IllegalArgumentException("the replication factor of " + topic.name() + " exceeds the count of @EmbeddedKafka");
      }
    }
    return createOrAdopt(wanted);
  }

  private NewTopic[] withDefaults(String... names) {
    return Arrays.stream(names).distinct()
        .map(name -> new NewTopic(name, annotation.partitions(), (short) annotation.count())).toArray(NewTopic[]::new);
  }

  /** Up to spring-kafka 4.2.0, Spring's broker lists a topic that exists already, and tests then consume from it. */
  private Map<String, Exception> createOrAdopt(NewTopic... wanted) {
    Map<String, Exception> failures = create(wanted);
    failures.forEach((name, failure) -> {
      if (failure != null && failure.getCause() instanceof TopicExistsException) {
        adopted.add(name);
      }
    });
    return failures;
  }

  /** Returns each topic's failure, or null if it was created. */
  private Map<String, Exception> create(NewTopic... wanted) {
    Map<String, Exception> failures = new HashMap<>();
    Admin admin = Admin.create(Map.of("bootstrap.servers", getBrokersAsString()));
    try {
      admin.createTopics(List.of(wanted)).values().forEach((name, result) -> {
        try {
          result.get(adminTimeout, SECONDS);
          topics.add(name);
          failures.put(name, null);
        } catch (ExecutionException | TimeoutException e) {
          failures.put(name, e);
        } catch (InterruptedException e) {
          Thread.currentThread().interrupt();
          failures.put(name, e);
        }
      });
    } finally {
      admin.close(Duration.ZERO); // without waiting for a request that has timed out
    }
    return failures;
  }

  private static void throwFirst(Map<String, Exception> failures) {
    for (Exception failure : failures.values()) {
      if (failure != null) {
        throw new KafkaException(failure);
      }
    }
  }

  @Override
  public void consumeFromAllEmbeddedTopics(Consumer<?, ?> consumer) {
    consumeFromAllEmbeddedTopics(consumer, false);
  }

  @Override
  public void consumeFromAllEmbeddedTopics(Consumer<?, ?> consumer, boolean seekToEnd) {
    consumeFromEmbeddedTopics(consumer, seekToEnd, getTopics().toArray(new String[0]));
  }

  @Override
  public void consumeFromAnEmbeddedTopic(Consumer<?, ?> consumer, String topic) {
    consumeFromEmbeddedTopics(consumer, false, topic);
  }

  @Override
  public void consumeFromAnEmbeddedTopic(Consumer<?, ?> consumer, boolean seekToEnd, String topic) {
    consumeFromEmbeddedTopics(consumer, seekToEnd, topic);
  }

  @Override
  public void consumeFromEmbeddedTopics(Consumer<?, ?> consumer, String... names) {
    consumeFromEmbeddedTopics(consumer, false, names);
  }

  @Override
  public void consumeFromEmbeddedTopics(Consumer<?, ?> consumer, boolean seekToEnd, String... names) {
    Set<String> listed = getTopics();
    for (String name : names) {
      if (!listed.contains(name)) {
        throw new IllegalStateException(name + " is not in embedded topic list " + listed + "; name it in topics, or call addTopics");
      }
    }
    CompletableFuture<List<TopicPartition>> assigned = new CompletableFuture<>();
    consumer.subscribe(List.of(names), new ConsumerRebalanceListener() {
      @Override
      public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
        assigned.complete(List.copyOf(partitions));
      }

      @Override
      public void onPartitionsRevoked(Collection<TopicPartition> partitions) {}
    });
    long start = System.nanoTime();
    while (!assigned.isDone()) {
      if (System.nanoTime() - start > ASSIGNMENT.toNanos()) {
        throw new IllegalStateException("the consumer got no partitions of " + List.of(names) + " in " + ASSIGNMENT.toSeconds() + " seconds");
      }
      consumer.poll(Duration.ofMillis(20));
    }
    if (seekToEnd) {
      consumer.seekToEnd(assigned.join());
      assigned.join().forEach(consumer::position); // a seek is lazy, and would skip the test's next records
    } else {
      consumer.seekToBeginning(assigned.join());
    }
  }
}
