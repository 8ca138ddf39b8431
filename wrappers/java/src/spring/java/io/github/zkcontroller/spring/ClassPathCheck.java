package io.github.zkcontroller.spring;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URL;
import java.util.Collections;
import java.util.List;
import org.junit.platform.launcher.LauncherSession;
import org.junit.platform.launcher.LauncherSessionListener;

/** Ends a test run in which Spring would start Kafka although the project depends on this artifact. JUnit calls it. */
public final class ClassPathCheck implements LauncherSessionListener {
  private static final String FACTORY = "org/springframework/kafka/test/EmbeddedKafkaBrokerFactory.class";
  private static final String ANNOTATION = "org/springframework/kafka/test/context/EmbeddedKafka.class";
  private static final String SELF = ClassPathCheck.class.getName().replace('.', '/') + ".class";

  @Override
  public void launcherSessionOpened(LauncherSession session) {
    List<URL> annotations = find(ANNOTATION);
    if (annotations.isEmpty()) {
      return; // a module that has no such tests may inherit the dependency
    }
    String spring = jar(annotations.getFirst(), ANNOTATION);
    List<URL> factories = find(FACTORY);
    if (factories.stream().noneMatch(factory -> jar(factory, FACTORY).equals(spring))) {
      throw new IllegalStateException("zkcontroller-spring does not work with " + spring
          + ", so @EmbeddedKafka would start Kafka; use spring-kafka-test 3.2.6 or later, except 3.3.0");
    }
    if (!jar(factories.getFirst(), FACTORY).equals(jar(find(SELF).getFirst(), SELF))) {
      throw new IllegalStateException("zkcontroller-spring comes after spring-kafka-test on the class path,"
          + " so @EmbeddedKafka would start Kafka; make it the first dependency");
    }
  }

  private static List<URL> find(String resource) {
    try {
      return Collections.list(ClassPathCheck.class.getClassLoader().getResources(resource));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static String jar(URL url, String resource) {
    return url.toString().replace("!/" + resource, "");
  }
}
