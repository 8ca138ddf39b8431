package org.springframework.kafka.test;

import io.github.zkcontroller.spring.EmulatedKafkaBroker;
import java.util.function.Function;
import org.springframework.kafka.test.context.EmbeddedKafka;

/**
 * Takes the place of spring-kafka-test's class of this name, through which Spring's context customizer and its JUnit
 * condition both start Kafka. An extension point would not do: Spring lets a library add a customizer, but not remove
 * one, so Kafka would start as well.
 */
public final class EmbeddedKafkaBrokerFactory {
  private EmbeddedKafkaBrokerFactory() {}

  public static EmbeddedKafkaBroker create(EmbeddedKafka annotation) {
    return create(annotation, Function.identity());
  }

  public static EmbeddedKafkaBroker create(EmbeddedKafka annotation, Function<String, String> placeholders) {
    return new EmulatedKafkaBroker(annotation, placeholders);
  }
}
