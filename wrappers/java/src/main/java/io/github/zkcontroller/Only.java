package io.github.zkcontroller;

import java.util.List;
import java.util.Objects;

/** Aims or names a fault on client requests. A request must meet all limits, and its other parts are served. */
public final class Only {
  final String field;
  final Object value;

  private Only(String field, Object value) {
    this.field = field;
    this.value = value;
  }

  /** Only requests that this broker receives. */
  public static Only broker(int id) {
    return new Only("broker", id);
  }

  /** Only requests that name this topic. */
  public static Only topic(String name) {
    return new Only("topic", Objects.requireNonNull(name, "topic"));
  }

  /** Only requests about this partition, such as {@code orders-0}. It replaces {@link #topic}. */
  public static Only partition(String name) {
    return new Only("partitions", List.of(Objects.requireNonNull(name, "partition")));
  }

  /** Only requests that name this group. */
  public static Only group(String id) {
    return new Only("group", Objects.requireNonNull(id, "group"));
  }

  /** Only requests that name this transactional id. */
  public static Only transactionalId(String id) {
    return new Only("transactional_id", Objects.requireNonNull(id, "transactional id"));
  }

  /** Only requests with this {@code client.id}. */
  public static Only clientId(String id) {
    return new Only("client_id", Objects.requireNonNull(id, "client id"));
  }

  /** Only after that many matching requests have passed. */
  public static Only skip(int requests) {
    return new Only("skip", requests);
  }

  /** Tells the fault from others on its API in {@link Cluster#hits}. */
  public static Only named(String name) {
    return new Only("name", Objects.requireNonNull(name, "name"));
  }

  /** Lets an idempotent producer's later batches pass the one that has failed. */
  public static Only overtake() {
    return new Only("overtake", true);
  }

  /** Lets {@link #topic} or {@link #partition} name a topic that does not exist yet. */
  public static Only evenIfTopicIsNew() {
    return new Only("new_topic", true);
  }
}
