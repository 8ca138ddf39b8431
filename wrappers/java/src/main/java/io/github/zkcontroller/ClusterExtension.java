package io.github.zkcontroller;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.AfterTestExecutionCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.BeforeTestExecutionCallback;
import org.junit.jupiter.api.extension.DynamicTestInvocationContext;
import org.junit.jupiter.api.extension.ExtensionConfigurationException;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.InvocationInterceptor;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolutionException;
import org.junit.jupiter.api.extension.ParameterResolver;
import org.junit.jupiter.api.extension.TestInstanceFactoryContext;
import org.junit.jupiter.api.extension.TestInstancePreConstructCallback;
import org.junit.platform.commons.support.AnnotationSupport;
import org.opentest4j.TestAbortedException;

/** Ties clusters to the life cycle of tests, as {@link KafkaCluster} describes. */
final class ClusterExtension implements TestInstancePreConstructCallback, BeforeAllCallback, BeforeEachCallback,
    BeforeTestExecutionCallback, ParameterResolver, InvocationInterceptor, AfterTestExecutionCallback, AfterEachCallback, AfterAllCallback {
  private static final ExtensionContext.Namespace NAMESPACE = ExtensionContext.Namespace.create(ClusterExtension.class);

  // With Lifecycle.PER_CLASS, JUnit makes the instance, and Spring its context, before beforeAll.
  @Override
  public void preConstructTestInstance(TestInstanceFactoryContext factory, ExtensionContext context) {
    cluster(context);
  }

  @Override
  public void beforeAll(ExtensionContext context) {
    cluster(context);
  }

  @Override
  public void beforeEach(ExtensionContext context) {
    Cluster cluster = cluster(context); // first, because JUnit closes what a store holds in reverse order
    FaultOwner owner = FaultOwner.begin(context.getRequiredTestClass().getName() + "." + context.getRequiredTestMethod().getName());
    context.getStore(NAMESPACE).put(MissCheck.class, new MissCheck(owner, context, cluster));
  }

  @Override
  public void beforeTestExecution(ExtensionContext context) {
    faultOwner(context).setInBody(true);
  }

  @Override
  public void afterTestExecution(ExtensionContext context) {
    faultOwner(context).setInBody(false);
  }

  @Override
  public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
    return parameter.getParameter().getType() == Cluster.class;
  }

  @Override
  public Cluster resolveParameter(ParameterContext parameter, ExtensionContext context) {
    Cluster cluster = cluster(context);
    if (cluster == null) {
      throw new ParameterResolutionException(parameter.getDeclaringExecutable().getName()
          + " runs outside a test, and each test has its own cluster;"
          + " take the Cluster in a test or @BeforeEach method, or use @KafkaCluster(perClass = true)");
    }
    return cluster;
  }

  // Dynamic tests share their factory's teardown, and one may set a fault for the next, so their faults are the factory's.
  @Override
  public void interceptDynamicTest(Invocation<Void> test, DynamicTestInvocationContext dynamic, ExtensionContext context)
      throws Throwable {
    FaultOwner before = FaultOwner.current();
    FaultOwner factory = faultOwner(context);
    factory.makeCurrent();
    try {
      test.proceed();
    } catch (Throwable failure) { // which does not reach the factory's context
      factory.allowMisses();
      printTimeline(context, failure);
      throw failure;
    } finally {
      before.makeCurrent();
    }
  }

  @Override
  public void afterEach(ExtensionContext context) {
    context.getExecutionException().ifPresent(failure -> printTimeline(context, failure));
  }

  @Override
  public void afterAll(ExtensionContext context) {
    afterEach(context);
  }

  private static FaultOwner faultOwner(ExtensionContext test) {
    return test.getStore(NAMESPACE).get(MissCheck.class, MissCheck.class).owner;
  }

  /** Returns the cluster of a test or class, and starts it if need be. A class may have none. */
  private static Cluster cluster(ExtensionContext context) {
    for (ExtensionContext c = context; c != null; c = c.getParent().orElse(null)) {
      KafkaCluster wanted = AnnotationSupport.findAnnotation(c.getElement(), KafkaCluster.class).orElse(null);
      if (wanted == null) {
        continue;
      }
      if (!wanted.perClass()) {
        return context.getTestMethod().isPresent() ? ownedBy(context, wanted) : null;
      }
      if (c.getTestMethod().isPresent()) {
        throw new ExtensionConfigurationException("@KafkaCluster(perClass = true) is on a method; move it to the class");
      }
      return ownedBy(c, wanted);
    }
    return null;
  }

  private static Cluster ownedBy(ExtensionContext owner, KafkaCluster wanted) {
    ExtensionContext.Store store = owner.getStore(NAMESPACE);
    Running running = store.get(Running.class, Running.class);
    // A store also returns what its parents hold.
    if (running == null || !running.owner.equals(owner.getUniqueId())) {
      running = new Running(owner.getUniqueId(), wanted.secure() ? Cluster.startSecure(flags(wanted)) : Cluster.start(flags(wanted)));
      store.put(Running.class, running);
    }
    return running.cluster;
  }

  private static String[] flags(KafkaCluster wanted) {
    List<String> flags = new ArrayList<>(List.of("--brokers=" + wanted.brokers()));
    for (String topic : wanted.topics()) {
      flags.add("--topic=" + topic);
    }
    for (String rack : wanted.racks()) {
      flags.add("--racks=" + rack);
    }
    for (int port : wanted.ports()) {
      flags.add("--ports=" + port);
    }
    if (wanted.consumerProtocol()) {
      flags.add("--set=group.coordinator.rebalance.protocols=classic,consumer");
    }
    for (String setting : wanted.settings()) {
      flags.add("--set=" + setting);
    }
    if (!wanted.profile().isEmpty()) {
      flags.add("--profile=" + wanted.profile());
    }
    return flags.toArray(new String[0]);
  }

  private static void printTimeline(ExtensionContext context, Throwable failure) {
    Running running = context.getStore(NAMESPACE).get(Running.class, Running.class);
    if (running != null && !(failure instanceof TestAbortedException)) {
      printTimeline(context, running.cluster);
    }
  }

  private static void printTimeline(ExtensionContext context, Cluster cluster) {
    StringBuilder text = new StringBuilder("Kafka cluster timeline of " + context.getDisplayName() + ":\n");
    try {
      cluster.timeline().forEach(event -> text.append("  ").append(event).append('\n'));
      List<String> missed = cluster.missedFaults();
      if (!missed.isEmpty()) {
        text.append("Kafka faults that hit nothing:\n  ").append(String.join("\n  ", missed)).append('\n');
      }
      String output = cluster.output();
      if (!output.isEmpty()) {
        text.append("Kafka cluster warnings:\n  ").append(output.replace("\n", "\n  ")).append('\n');
      }
    } catch (ClusterException e) {
      text.append("  not available: ").append(e.getMessage()).append('\n');
    } catch (RuntimeException | AssertionError e) { // from a mock of the test, whose own failure must stay visible
      text.append("  not available: ").append(e).append('\n');
    }
    System.err.print(text); // in one piece, because tests may run in parallel
  }

  /**
   * Fails a test whose faults have hit nothing. A closing consumer can be the hit, so this does not happen in afterEach, but when JUnit
   * closes the test's store: after the callbacks of all other extensions, and after the fields with {@code @AutoClose}.
   */
  @SuppressWarnings("deprecation") // as for Running
  private record MissCheck(FaultOwner owner, ExtensionContext test, Cluster cluster)
      implements AutoCloseable, ExtensionContext.Store.CloseableResource {
    @Override
    public void close() {
      if (test.getExecutionException().isPresent()) { // it has failed or was aborted
        owner.allowMisses();
      }
      List<String> failures = owner.end();
      if (!failures.isEmpty()) {
        printTimeline(test, cluster);
        throw new AssertionError(String.join("\n", failures));
      }
    }
  }

  /** A cluster that JUnit closes after all callbacks of its owner, so after Spring's context. */
  @SuppressWarnings("deprecation") // before 5.13, JUnit closes only a CloseableResource
  private record Running(String owner, Cluster cluster) implements AutoCloseable, ExtensionContext.Store.CloseableResource {
    Running {
      SpringProperty.add(cluster);
    }

    @Override
    public void close() {
      SpringProperty.remove(cluster);
      cluster.close();
    }
  }
}
