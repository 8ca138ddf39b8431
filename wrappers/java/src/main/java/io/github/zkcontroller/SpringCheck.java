package io.github.zkcontroller;

import java.lang.reflect.Modifier;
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

/**
 * Warns of a Spring test whose context has taken its Kafka address from anywhere but the test's cluster. It must not fail
 * the test, because Spring Boot reads {@link SpringProperty} even if no bean connects. A context that does not read it
 * while it starts is left alone. Only Spring loads this class, through spring.factories.
 */
final class SpringCheck implements ContextCustomizerFactory, TestExecutionListener {
  private static final String NEEDS_PER_CLASS = "Spring's context reads " + SpringProperty.NAME
      + " before the test's cluster exists, so its beans would connect to the application's own address;"
      + " use @KafkaCluster(perClass = true) and @DirtiesContext";
  private static final String NEEDS_DIRTIES_CONTEXT = "; put @DirtiesContext on every class of this configuration";

  // One instance for all classes, so that Spring shares contexts as it would without it.
  private static final ContextCustomizer CUSTOMIZER = SpringCheck::watch;

  @Override
  public ContextCustomizer createContextCustomizer(Class<?> testClass, List<ContextConfigurationAttributes> attributes) {
    return CUSTOMIZER;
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
    if (source instanceof Watch) {
      ((Watch) source).check(test.getTestClass());
    }
  }

  /** Returns the annotation of the class or of the nearest enclosing one, or null. */
  private static KafkaCluster annotation(Class<?> c) {
    KafkaCluster found = AnnotatedElementUtils.findMergedAnnotation(c, KafkaCluster.class);
    boolean inner = c.isMemberClass() && !Modifier.isStatic(c.getModifiers());
    return found == null && inner ? annotation(c.getEnclosingClass()) : found;
  }

  /** A source without properties, which notes the cluster that its context was given. */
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
      if (!started && key.equals(SpringProperty.NAME)) {
        given = SpringProperty.newest();
        read = true;
        if (given == null && isPerTest(annotation(source))) {
          warn(source, NEEDS_PER_CLASS); // now, because the context may fail to start with the other address
        }
      }
      return null;
    }

    void check(Class<?> testClass) {
      String reused = "Spring has reused the context of " + source.getName();
      if (given != null && !SpringProperty.isRunning(given)) {
        warn(testClass, reused + ", whose cluster has ended" + NEEDS_DIRTIES_CONTEXT);
      }
      KafkaCluster wanted = read && given == null ? annotation(testClass) : null;
      if (wanted != null) {
        warn(testClass, isPerTest(wanted) ? NEEDS_PER_CLASS : reused + ", which had no cluster" + NEEDS_DIRTIES_CONTEXT);
      }
    }

    private void warn(Class<?> testClass, String problem) {
      String line = "zkcontroller: warning: " + testClass.getName() + ": " + problem;
      if (warned.add(line)) {
        System.err.println(line);
      }
    }

    private static boolean isPerTest(KafkaCluster wanted) {
      return wanted != null && !wanted.perClass();
    }
  }
}
