package io.github.zkcontroller;

import static java.util.stream.Collectors.joining;

import java.util.regex.Pattern;

/** A range of records that were acknowledged to one client, and that their partition's leader has lost. */
public final class Loss {
  private static final Pattern UNPRINTABLE = Pattern.compile("[\\p{C}\\p{Zl}\\p{Zp}]");

  private final Object json;

  Loss(Object json) {
    this.json = json;
  }

  /** Returns the topic of the records. */
  public String topic() {
    return (String) Json.field(json, "topic");
  }

  /** Returns their partition. */
  public int partition() {
    return number(json, "partition").intValue();
  }

  /** Returns the offset of the first record. */
  public long firstOffset() {
    return number(json, "first_offset").longValue();
  }

  /** Returns the offset of the last record. */
  public long lastOffset() {
    return number(json, "last_offset").longValue();
  }

  /** Returns the number of records. */
  public long records() {
    return number(json, "records").longValue();
  }

  /** Returns 1, or -1 for {@code acks=all}. It is 0 if {@link #merged} ranges differed in it. */
  public int acks() {
    return number(json, "acks").intValue();
  }

  /** Returns the producer's {@code client.id}. It is empty if {@link #merged} ranges differed in it. */
  public String clientId() {
    return (String) Json.field(json, "client_id");
  }

  /** Returns the broker that was elected without the records. */
  public int leader() {
    return number(Json.field(json, "election"), "leader").intValue();
  }

  /** Returns the leader epoch of that election. */
  public int leaderEpoch() {
    return number(Json.field(json, "election"), "leader_epoch").intValue();
  }

  /** Returns whether ranges were joined to save memory. {@link #records} is then an upper bound. */
  public boolean merged() {
    return (Boolean) Json.field(json, "merged");
  }

  @Override
  public String toString() {
    String acks = acks() < 0 ? "all" : acks() == 0 ? "1 or all" : "1";
    String sender = merged() && clientId().isEmpty() ? "several clients" : "client \"" + printable(clientId()) + "\"";
    return topic() + "-" + partition() + (merged() ? ": some of offsets " : ": offsets ") + firstOffset() + "-" + lastOffset()
        + " with acks=" + acks + " from " + sender + " (broker " + leader() + " was elected in leader epoch " + leaderEpoch() + ")";
  }

  /** Escapes what a terminal would act on, since a failed assertion prints its losses. */
  static String printable(String text) {
    return UNPRINTABLE.matcher(text)
        .replaceAll(found -> found.group().chars().mapToObj(c -> String.format("\\\\u%04x", c)).collect(joining()));
  }

  private static Number number(Object object, String name) {
    return (Number) Json.field(object, name);
  }
}
