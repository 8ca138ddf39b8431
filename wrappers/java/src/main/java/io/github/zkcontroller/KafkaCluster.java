package io.github.zkcontroller;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Gives each test a fresh cluster, which it takes as a {@link Cluster} parameter. The annotation
 * nearest to the test counts: that of its method, its class, or an enclosing class.
 *
 * <p>A test fails after its teardown if none of the faults on requests that its body has set hit anything. It only gets a warning if
 * each is aimed at a broker or partition or skips requests, or if it has called {@link Cluster#missedFaults}. A test that expects no
 * hit asks for {@link Cluster#hits}. The dynamic tests of a factory count as one test.
 */
@Documented
@Inherited
@Retention(RetentionPolicy.RUNTIME)
@Target({ElementType.TYPE, ElementType.METHOD})
@ExtendWith(ClusterExtension.class)
public @interface KafkaCluster {
  /** The topics, each as {@code NAME:PARTITIONS:REPLICAS[:KEY=VALUE...]}. */
  String[] topics() default {};

  /** The number of brokers. Their ids start at 1. */
  int brokers() default 3;

  /** The racks, which the brokers get in turn. */
  String[] racks() default {};

  /** The port of each broker, where 0 is a free one. By default all are free ones, so that tests can run in parallel. */
  int[] ports() default {};

  /** The brokers' configuration, each entry as {@code KEY=VALUE}. */
  String[] settings() default {};

  /** The Kafka release whose request versions and ISR rules the brokers follow, if not the program's default. */
  String profile() default "";

  /** Whether the cluster requires TLS, SASL and ACLs. The credentials are in {@link Cluster#secureDir}. */
  boolean secure() default false;

  /** Whether consumers may use {@code group.protocol=consumer} (KIP-848). */
  boolean consumerProtocol() default false;

  /** Whether all tests of the annotated class share one cluster. */
  boolean perClass() default false;
}
