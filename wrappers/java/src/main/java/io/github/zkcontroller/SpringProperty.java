package io.github.zkcontroller;

import java.util.ArrayDeque;
import java.util.Deque;

/** Points Spring's system property at the newest running cluster, in whatever order clusters end. */
final class SpringProperty {
  static final String NAME = "spring.kafka.bootstrap-servers";
  private static final Deque<Cluster> running = new ArrayDeque<>();
  private static String original;

  private SpringProperty() {}

  static synchronized void add(Cluster cluster) {
    String previous = System.setProperty(NAME, cluster.bootstrapServers());
    if (running.isEmpty()) {
      original = previous;
    }
    running.push(cluster);
  }

  /** Returns the cluster that the property names, or null. */
  static synchronized Cluster newest() {
    return running.peek();
  }

  static synchronized boolean isRunning(Cluster cluster) {
    return running.contains(cluster);
  }

  static synchronized void remove(Cluster cluster) {
    running.remove(cluster);
    String value = running.isEmpty() ? original : running.peek().bootstrapServers();
    if (value == null) {
      System.clearProperty(NAME);
    } else {
      System.setProperty(NAME, value);
    }
  }
}
