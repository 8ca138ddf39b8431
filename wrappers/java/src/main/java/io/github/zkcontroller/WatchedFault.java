package io.github.zkcontroller;

/** A fault on requests, and what the program says of it if it has hit nothing. */
final class WatchedFault {
  final FaultOwner owner;
  private final boolean ofBody;
  private volatile Object miss; // its entry in the timeline's warnings

  WatchedFault(FaultOwner owner, boolean ofBody) {
    this.owner = owner;
    this.ofBody = ofBody;
  }

  /** Notes that the fault has hit nothing. A miss of a test's body is held back, because it may yet fail the test. */
  void missed(Object entry) {
    miss = entry;
    if (!ofBody) {
      warn();
    }
  }

  boolean hasMissed() {
    return miss != null;
  }

  /** Returns the text with which the miss fails a test, or null if it may be chance or was expected. */
  String failure() {
    return (String) Json.field(miss, "failure");
  }

  void warn() {
    owner.warn(Json.field(miss, "message"));
  }
}
