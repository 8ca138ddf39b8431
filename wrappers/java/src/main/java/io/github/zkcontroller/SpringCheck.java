package io.github.zkcontroller;

import java.lang.reflect.Modifier;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.springframework.context.ApplicationEvent;
import org.springframework.context.ApplicationListener;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.event.ContextRefreshedEvent;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.MutablePropertySources;
import org.springframework.core.env.PropertySource;
import org.springframework.core.env.StandardEnvironment;
import org.springframework.test.context.ContextConfigurationAttributes;
import org.springframework.test.context.ContextCustomizer;
import org.springframework.test.context.ContextCustomizerFactory;
import org.springframework.test.context.MergedContextConfiguration;
import org.springframework.test.context.TestContext;
import org.springframework.test.context.TestExecutionListener;
import org.springframework.util.ReflectionUtils;

/**
 * Keeps the Spring context of a test with {@link KafkaCluster} away from the application's own Kafka. While there is no
 * cluster, the context gets an address that cannot resolve. Failing the test instead would be wrong, because Spring Boot
 * reads {@link SpringProperty} even if no bean connects. Only Spring loads this class, through spring.factories.
 */
final class SpringCheck implements ContextCustomizerFactory, TestExecutionListener {
  // Clients print the name in their errors. No name server resolves .invalid.
  private static final String NO_CLUSTER = "KafkaCluster-needs-perClass-true.invalid:9092";
  // In Spring Boot, these take precedence over SpringProperty.
  private static final Set<String> CLIENT_PROPERTIES = Set.of("spring.kafka.producer.bootstrap-servers",
      "spring.kafka.consumer.bootstrap-servers", "spring.kafka.streams.bootstrap-servers");
  private static final String NEEDS_DIRTIES_CONTEXT = "; put @DirtiesContext on every class of this configuration that has a cluster";

  // Spring shares a context only among classes with equal customizers. So tests with a cluster share contexts with each
  // other, but never inherit one that has the application's address.
  private static final ContextCustomizer CUSTOMIZER = SpringCheck::watch;

  @Override
  public ContextCustomizer createContextCustomizer(Class<?> testClass, List<ContextConfigurationAttributes> attributes) {
    return usesCluster(outermost(testClass)) ? CUSTOMIZER : null;
  }

  private static void watch(ConfigurableApplicationContext context, MergedContextConfiguration configuration) {
    MutablePropertySources sources = context.getEnvironment().getPropertySources();
    String system = StandardEnvironment.SYSTEM_PROPERTIES_PROPERTY_SOURCE_NAME;
    if (sources.contains(system)) {
      Watch watch = new Watch(configuration.getTestClass());
      sources.addBefore(system, watch); // so it sees no read that the test's own properties answer
      context.addApplicationListener(watch);
    }
  }

  @Override
  public void beforeTestMethod(TestContext test) {
    if (!test.hasApplicationContext()) {
      return;
    }
    Object source = ((ConfigurableEnvironment) test.getApplicationContext().getEnvironment()).getPropertySources().get(Watch.NAME);
    if (source instanceof Watch watch) {
      watch.check(test.getTestClass());
    }
  }

  /** Returns the annotation of the class or of the nearest enclosing one, or null. */
  private static KafkaCluster annotation(Class<?> c) {
    KafkaCluster found = AnnotatedElementUtils.findMergedAnnotation(c, KafkaCluster.class);
    return found == null && isInner(c) ? annotation(c.getEnclosingClass()) : found;
  }

  /** Reports whether the class, one of its methods or one of its inner classes has the annotation. */
  private static boolean usesCluster(Class<?> c) {
    return AnnotatedElementUtils.hasAnnotation(c, KafkaCluster.class)
        || Arrays.stream(ReflectionUtils.getAllDeclaredMethods(c)).anyMatch(m -> AnnotatedElementUtils.hasAnnotation(m, KafkaCluster.class))
        || Arrays.stream(c.getDeclaredClasses()).anyMatch(member -> isInner(member) && usesCluster(member));
  }

  /** Returns the class whose beans a nested test can use, and whose context it shares by default. */
  private static Class<?> outermost(Class<?> c) {
    return isInner(c) ? outermost(c.getEnclosingClass()) : c;
  }

  private static boolean isInner(Class<?> c) {
    return c.isMemberClass() && !Modifier.isStatic(c.getModifiers());
  }

  /** A source that hides the application's addresses, and notes the cluster that its context was given. */
  private static final class Watch extends PropertySource<Class<?>> implements ApplicationListener<ApplicationEvent> {
    static final String NAME = "zkcontroller";

    private final Set<String> warned = ConcurrentHashMap.newKeySet();
    private volatile boolean started;
    private volatile boolean read;
    private volatile Cluster given;

    Watch(Class<?> creator) {
      super(NAME, creator);
    }

    @Override
    public void onApplicationEvent(ApplicationEvent event) {
      if (event instanceof ContextRefreshedEvent) {
        started = true;
      }
    }

    @Override
    public Object getProperty(String key) {
      if (CLIENT_PROPERTIES.contains(key)) {
        return "${" + SpringProperty.NAME + "}";
      }
      if (!key.equals(SpringProperty.NAME)) {
        return null;
      }
      Cluster cluster = SpringProperty.newest();
      if (!started) {
        given = cluster;
        read = true;
      }
      return cluster == null ? NO_CLUSTER : null; // the system property has the cluster's addresses
    }

    void check(Class<?> testClass) {
      String reused = "Spring has reused the context of " + source.getName();
      if (given != null && !SpringProperty.isRunning(given)) {
        warn(testClass, reused + ", whose cluster has ended" + NEEDS_DIRTIES_CONTEXT);
      }
      KafkaCluster wanted = read && given == null ? annotation(testClass) : null;
      if (wanted != null && wanted.perClass()) {
        warn(testClass, reused + ", which had no cluster" + NEEDS_DIRTIES_CONTEXT);
      }
    }

    private void warn(Class<?> testClass, String problem) {
      String line = "zkcontroller: warning: " + testClass.getName() + ": " + problem;
      if (warned.add(line)) {
        System.err.println(line);
      }
    }
  }
}
