package io.github.zkcontroller.spring;

import java.io.IOException;
import java.io.InputStream;
import java.io.StringReader;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Properties;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.springframework.core.annotation.AnnotationUtils;
import org.springframework.core.io.DefaultResourceLoader;
import org.springframework.kafka.test.context.EmbeddedKafka;

/** Translates the attributes of {@code @EmbeddedKafka} into flags of {@code zkcontroller dev}. */
final class Flags {
  private static final Pattern PORT = Pattern.compile("(\\d{1,5})");
  private static final Pattern LISTENER = Pattern.compile("PLAINTEXT://(?:localhost|127\\.0\\.0\\.1|):(\\d{1,5})");
  // The program only warns of keys without effect. Without these, a test would wait in vain or prove nothing.
  private static final Pattern REFUSED =
      Pattern.compile("(listener|sasl|ssl|security)\\..*|group\\.coordinator\\.rebalance\\.protocols");

  private final List<String> flags = new ArrayList<>();
  private final int count;
  private int firstPort; // 0 stands for free ports

  private Flags(int count) {
    this.count = count;
  }

  static String[] of(EmbeddedKafka annotation, Function<String, String> placeholders) {
    Flags result = new Flags(annotation.count());
    // By name, because the attributes differ between releases.
    AnnotationUtils.getAnnotationAttributes(annotation).forEach((name, value) -> {
      if (!Objects.deepEquals(value, AnnotationUtils.getDefaultValue(EmbeddedKafka.class, name))) {
        result.attribute(name, value);
      }
    });
    Properties settings = settings(annotation, placeholders);
    for (String key : new TreeSet<>(settings.stringPropertyNames())) {
      result.setting(key, settings.getProperty(key).strip());
    }
    result.flags.add("--brokers=" + result.count);
    if (result.firstPort != 0) {
      result.flags.add("--port-base=" + (result.firstPort - 1));
    }
    return result.flags.toArray(new String[0]);
  }

  private void attribute(String name, Object value) {
    switch (name) {
      case "value":
      case "count":
      case "partitions":
      case "adminTimeout":
        if ((Integer) value < 1) {
          throw refusal(name.equals("value") ? "count" : name, value + " is less than 1");
        }
        break;
      case "ports":
        ports((int[]) value);
        break;
      case "zookeeperPort":
        flags.add("--listen=" + value);
        break;
      case "zkSessionTimeout":
        setting("zookeeper.session.timeout.ms", value.toString());
        break;
      case "zkConnectionTimeout":
        setting("zookeeper.connection.timeout.ms", value.toString());
        break;
      case "topics":
      case "brokerProperties":
      case "brokerPropertiesLocation":
      case "bootstrapServersProperty":
        break; // read through their methods
      case "kraft":
      case "controlledShutdown":
        break; // they choose how Kafka starts and ends, which happens before and after the tests
      default:
        throw refusal(name, "this release of zkcontroller does not know it; leave it out");
    }
  }

  private void ports(int[] ports) {
    boolean fit = ports.length == count;
    for (int i = 0; fit && i < count; i++) {
      fit = ports[i] == (ports[0] == 0 ? 0 : ports[0] + i);
    }
    if (!fit) {
      throw refusal("ports", Arrays.toString(ports) + " are not consecutive ports for count = " + count + "; give such, or none");
    }
    firstPort = ports[0];
  }

  private void setting(String key, String value) {
    if (List.of("port", "listeners", "advertised.listeners").contains(key)) {
      Matcher match = (key.equals("port") ? PORT : LISTENER).matcher(value);
      int port = match.matches() ? Integer.parseInt(match.group(1)) : -1;
      if (port < 0 || port != 0 && (count != 1 || firstPort != 0 && firstPort != port)) {
        throw refusal("brokerProperties", key + "=" + value
            + ": each broker has one PLAINTEXT listener on localhost, with a port of its own; leave the key out, or use ports");
      }
      firstPort = Math.max(firstPort, port);
    } else if (REFUSED.matcher(key).matches()) {
      throw refusal("brokerProperties", key + " would have no effect; leave it out, or run this test on Kafka");
    } else {
      flags.add("--set=" + key + "=" + value);
    }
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
      settings.replaceAll((key, value) -> placeholders.apply((String) value));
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
