package io.github.zkcontroller;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** A running test or class, which gets the warnings about the faults that it sets. Tests may run in parallel. */
final class FaultOwner {
  private static final FaultOwner NOBODY = new FaultOwner("", null);
  // Inheritable, because a test may set a fault from a thread that it has started.
  private static final ThreadLocal<FaultOwner> CURRENT = new InheritableThreadLocal<>();

  private final String prefix;
  private final FaultOwner outer;
  private final Set<Cluster> clusters = ConcurrentHashMap.newKeySet();
  private volatile boolean ended;

  private FaultOwner(String prefix, FaultOwner outer) {
    this.prefix = prefix;
    this.outer = outer;
  }

  /** Makes a test the owner of the faults that this thread sets from now on. */
  static FaultOwner begin(String name) {
    FaultOwner owner = new FaultOwner(name + ": ", current());
    CURRENT.set(owner);
    return owner;
  }

  /** Returns the owner of a fault that this thread has just set. Outside tests, it is one that never ends. */
  static FaultOwner ofFaultIn(Cluster cluster) {
    FaultOwner owner = current();
    if (owner != NOBODY) {
      owner.clusters.add(cluster);
    }
    return owner;
  }

  private static FaultOwner current() {
    FaultOwner owner = CURRENT.get();
    while (owner != null && owner.ended) {
      owner = owner.outer;
    }
    return owner == null ? NOBODY : owner;
  }

  void end() {
    ended = true;
    clusters.forEach(cluster -> cluster.warnOfMisses(owner -> owner == this));
    clusters.clear();
  }

  void warn(Object message) {
    System.err.println("zkcontroller: warning: " + prefix + message);
  }
}
