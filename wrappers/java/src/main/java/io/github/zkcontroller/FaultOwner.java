package io.github.zkcontroller;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;

/** A running test or class, which answers for the faults that it sets and that hit nothing. Tests may run in parallel. */
final class FaultOwner {
  private static final FaultOwner NOBODY = new FaultOwner("", null);
  // Inheritable, because a test may set a fault from a thread that it has started.
  private static final ThreadLocal<FaultOwner> CURRENT = new InheritableThreadLocal<>();

  private final String prefix;
  private final FaultOwner outer;
  private final Set<Cluster> clusters = ConcurrentHashMap.newKeySet();
  private final List<WatchedFault> ofBody = new CopyOnWriteArrayList<>();
  private volatile boolean inBody;
  private volatile boolean missesAllowed;
  private volatile boolean ended;

  private FaultOwner(String prefix, FaultOwner outer) {
    this.prefix = prefix;
    this.outer = outer;
  }

  /** Makes a test the owner of the faults that this thread sets from now on. */
  static FaultOwner begin(String name) {
    FaultOwner owner = new FaultOwner(name + ": ", current());
    owner.makeCurrent();
    return owner;
  }

  /** Returns the owner of the faults that this thread sets. Outside tests, it is one that never ends. */
  static FaultOwner current() {
    FaultOwner owner = CURRENT.get();
    while (owner != null && owner.ended) {
      owner = owner.outer;
    }
    return owner == null ? NOBODY : owner;
  }

  void makeCurrent() {
    CURRENT.set(this);
  }

  /** Takes on a fault that has just been set. */
  WatchedFault watchFaultIn(Cluster cluster) {
    if (this != NOBODY) {
      clusters.add(cluster);
    }
    boolean setByBody = inBody;
    WatchedFault fault = new WatchedFault(this, setByBody);
    if (setByBody) {
      ofBody.add(fault);
    }
    return fault;
  }

  /** Says whether the test's body is running. Faults of its set-up and teardown may serve other tests, so they only warn. */
  void setInBody(boolean running) {
    inBody = running;
  }

  /** Makes all misses mere warnings. */
  void allowMisses() {
    missesAllowed = true;
  }

  /** Returns the texts of the misses that fail the test, and warns of all other misses. */
  List<String> end() {
    ended = true;
    clusters.forEach(cluster -> cluster.checkFaults(owner -> owner == this));
    clusters.clear();

    boolean mayFail = !missesAllowed && ofBody.stream().allMatch(WatchedFault::hasMissed);
    List<String> failures = new ArrayList<>();
    for (WatchedFault fault : ofBody) {
      if (mayFail && fault.failure() != null) {
        failures.add(fault.failure());
      } else if (fault.hasMissed()) {
        fault.warn();
      }
    }
    ofBody.clear();
    return failures;
  }

  void warn(Object message) {
    System.err.println("zkcontroller: warning: " + prefix + message);
  }
}
