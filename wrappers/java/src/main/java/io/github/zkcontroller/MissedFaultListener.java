package io.github.zkcontroller;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.support.descriptor.ClassSource;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;

/**
 * Warns at the end of each test or class of its faults that hit nothing. Only JUnit uses it. Unlike an extension, a
 * listener also covers the clusters of {@code @EmbeddedKafka} and those that tests start themselves.
 * It cannot fail a test, so {@link KafkaCluster}'s extension takes over the faults of its own tests.
 */
public final class MissedFaultListener implements TestExecutionListener {
  private final Map<String, FaultOwner> running = new ConcurrentHashMap<>();

  @Override
  public void executionStarted(TestIdentifier test) {
    running.put(test.getUniqueId(), FaultOwner.begin(name(test)));
  }

  @Override
  public void executionFinished(TestIdentifier test, TestExecutionResult result) {
    FaultOwner owner = running.remove(test.getUniqueId());
    if (owner != null) {
      owner.end();
    }
  }

  private static String name(TestIdentifier test) {
    return switch (test.getSource().orElse(null)) {
      case MethodSource method -> method.getClassName() + "." + method.getMethodName();
      case ClassSource type -> type.getClassName();
      case null, default -> test.getDisplayName();
    };
  }
}
