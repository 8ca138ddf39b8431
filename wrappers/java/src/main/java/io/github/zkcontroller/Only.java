package io.github.zkcontroller;

import java.util.Objects;

/** Limits a fault on client requests to one broker or one topic. */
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

  /** Lets {@link #topic} name a topic that does not exist yet. */
  public static Only evenIfTopicIsNew() {
    return new Only("new_topic", true);
  }
}
