package io.github.zkcontroller.spring;

import io.github.zkcontroller.Cluster;
import io.github.zkcontroller.ClusterException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.StringReader;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Properties;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.springframework.core.annotation.AnnotationUtils;
import org.springframework.core.io.DefaultResourceLoader;
import org.springframework.kafka.test.context.EmbeddedKafka;

/** Translates the attributes of {@code @EmbeddedKafka} into flags of {@code zkcontroller dev}, and starts it. */
final class Flags {
  private static final Pattern LISTENER = Pattern.compile("PLAINTEXT://(?:localhost|127\\.0\\.0\\.1|):(\\d{1,5})");
  // SSL:SSL, as in Kafka's default, secures only a listener of that name, which LISTENER refuses.
  private static final Pattern PLAIN_PROTOCOLS = Pattern.compile("(?i)(\\s*([^:,]+:\\s*PLAINTEXT|(SSL|SASL_\\w+):\\3)\\s*(,|$))*");

  private final Properties settings = new Properties();
  private final int count;
  private final boolean kraft;
  private int[] ports; // of the attribute, or null
  private int listenerPort; // 0 stands for a free port, here and below
  private int portKey;
  private int zooKeeperPort;

  Flags(EmbeddedKafka annotation, Function<String, String> placeholders) {
    count = annotation.count();
    // By name, because the attributes differ between releases. Those without "kraft" have only KRaft.
    Map<String, Object> attributes = AnnotationUtils.getAnnotationAttributes(annotation);
    kraft = (Boolean) attributes.getOrDefault("kraft", true);
    attributes.forEach((name, value) -> {
      if (!Objects.deepEquals(value, AnnotationUtils.getDefaultValue(EmbeddedKafka.class, name))) {
        attribute(name, value);
      }
    });
    Properties given = settings(annotation, placeholders);
    for (String key : new TreeSet<>(given.stringPropertyNames())) {
      setting(key, given.getProperty(key).strip());
    }
  }

  /** Starts the cluster. It does without the ports that Spring's own broker ignores, if they are taken. */
  Cluster start() {
    List<String> wished = portFlags(true);
    List<String> needed = portFlags(false);
    try {
      return start(wished);
    } catch (ClusterException e) {
      if (wished.equals(needed)) {
        throw e;
      }
      Cluster cluster = start(needed);
      System.err.println("zkcontroller: warning: a port of @EmbeddedKafka is not available, so the cluster has a free one, as Spring's own broker would");
      return cluster;
    }
  }

  // The settings go into a file, where a key that Kafka does not know causes a warning. --set would refuse it.
  private Cluster start(List<String> portFlags) {
    try {
      Path file = Files.createTempFile("brokerProperties", ".properties");
      try {
        try (OutputStream out = Files.newOutputStream(file)) {
          settings.store(out, null);
        }
        List<String> flags = new ArrayList<>(List.of("--brokers=" + count, "--config=" + file));
        flags.addAll(portFlags);
        return Cluster.start(flags.toArray(new String[0]));
      } finally {
        file.toFile().delete();
      }
    } catch (IOException e) {
      throw new UncheckedIOException("cannot write the brokers' settings; set java.io.tmpdir to a writable folder", e);
    }
  }

  /** Returns the version of Kafka's client, or "". The class that reads this file is in another package since Kafka 4.4. */
  private static String kafkaVersion() {
    Properties properties = new Properties();
    try (InputStream file = Flags.class.getResourceAsStream("/kafka/kafka-version.properties")) {
      if (file != null) {
        properties.load(file);
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return properties.getProperty("version", "");
  }

  /**
   * Spring's KRaft broker ignores the attributes for ports, and on Kafka 3.6 and 3.7 also the listeners. Kafka 3 and
   * later ignore the key "port".
   */
  private List<String> portFlags(boolean withIgnored) {
    boolean withAttributes = withIgnored || !kraft;
    boolean withListeners = withAttributes || !kafkaVersion().matches("3\\.[67]\\..*");
    List<String> flags = new ArrayList<>();
    if (listenerPort != 0 && withListeners) {
      flags.add("--ports=" + listenerPort);
    } else if (ports != null && withAttributes) {
      flags.add("--ports=" + Arrays.stream(ports).mapToObj(String::valueOf).collect(Collectors.joining(",")));
    } else if (portKey != 0 && count == 1 && withIgnored) {
      flags.add("--ports=" + portKey);
    }
    if (zooKeeperPort != 0 && withAttributes) {
      flags.add("--listen=" + zooKeeperPort);
    }
    return flags;
  }

  private void attribute(String name, Object value) {
    switch (name) {
      case "value", "count", "partitions", "adminTimeout" -> {
        if ((Integer) value < 1) {
          throw refusal(name.equals("value") ? "count" : name, value + " is less than 1");
        }
      }
      case "ports" -> {
        ports = (int[]) value;
        if (ports.length != count) {
          throw refusal(name, Arrays.toString(ports) + " do not fit count = " + count + "; give a port for each broker, or none");
        }
      }
      case "zookeeperPort" -> zooKeeperPort = (Integer) value;
      case "zkSessionTimeout" -> setting("zookeeper.session.timeout.ms", value.toString());
      case "zkConnectionTimeout" -> setting("zookeeper.connection.timeout.ms", value.toString());
      case "topics", "brokerProperties", "brokerPropertiesLocation", "bootstrapServersProperty" -> {} // read through their methods
      case "kraft", "controlledShutdown" -> {} // they choose how Kafka starts and ends, which happens before and after the tests
      default -> throw refusal(name, "this release of zkcontroller does not know it; leave it out");
    }
  }

  private void setting(String key, String value) {
    if (key.equals("port")) {
      portKey = value.matches("\\d{1,5}") ? Integer.parseInt(value) : 0;
    } else if (key.equals("listeners") || key.equals("advertised.listeners")) {
      Matcher match = LISTENER.matcher(value);
      int port = match.matches() ? Integer.parseInt(match.group(1)) : -1;
      if (port < 0 || port != 0 && (count != 1 || listenerPort != 0 && listenerPort != port)) {
        throw refusal("brokerProperties", key + "=" + value
            + ": each broker has one PLAINTEXT listener on localhost, with a port of its own; leave the key out, or use ports");
      }
      listenerPort = Math.max(listenerPort, port);
    } else if (securesListener(key, value)) {
      // The program only warns of keys without effect. Without this one, a test would wait in vain or prove nothing.
      throw refusal("brokerProperties", key + " would have no effect; leave it out, or run this test on Kafka");
    } else {
      settings.setProperty(key, value);
    }
  }

  private static boolean securesListener(String key, String value) {
    return key.equals("listener.security.protocol.map") && !PLAIN_PROTOCOLS.matcher(value).matches();
  }

  /** Returns the brokers' settings. As in Spring, the annotation's own win over those of its file. */
  private static Properties settings(EmbeddedKafka annotation, Function<String, String> placeholders) {
    Properties settings = new Properties();
    String location = placeholders.apply(annotation.brokerPropertiesLocation());
    if (!location.isBlank()) {
      try (InputStream file = new DefaultResourceLoader().getResource(location).getInputStream()) {
        settings.load(file);
      } catch (IOException | IllegalArgumentException e) {
        throw refusal("brokerPropertiesLocation", e.getMessage());
      }
      settings.replaceAll((_, value) -> placeholders.apply((String) value));
    }
    for (String entry : annotation.brokerProperties()) {
      try {
        settings.load(new StringReader(placeholders.apply(entry)));
      } catch (IOException | IllegalArgumentException e) {
        throw refusal("brokerProperties", entry + ": " + e.getMessage());
      }
    }
    settings.putIfAbsent("num.partitions", String.valueOf(annotation.partitions()));
    return settings;
  }

  static IllegalStateException refusal(String attribute, String why) {
    return new IllegalStateException("zkcontroller cannot honor the attribute " + attribute + " of @EmbeddedKafka: " + why);
  }
}
