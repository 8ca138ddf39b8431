package io.github.zkcontroller;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.AbstractMap.SimpleImmutableEntry;
import java.util.Base64;
import java.util.List;
import java.util.Map;

/** A record of a topic. A key or a value may be null, as in Kafka. */
public final class StoredRecord {
  private final Object json;

  StoredRecord(Object json) {
    this.json = json;
  }

  /** Returns the record's partition. */
  public int partition() {
    return number("partition").intValue();
  }

  /** Returns its offset. */
  public long offset() {
    return number("offset").longValue();
  }

  /** Returns its timestamp, in milliseconds since 1970. */
  public long timestamp() {
    return number("timestamp").longValue();
  }

  /** Returns its key. */
  public byte[] key() {
    return bytes(json, "key");
  }

  /** Returns its value. */
  public byte[] value() {
    return bytes(json, "value");
  }

  /** Returns its key as UTF-8 text. */
  public String keyText() {
    return text(key());
  }

  /** Returns its value as UTF-8 text. */
  public String valueText() {
    return text(value());
  }

  /** Returns its headers in their order. A name may occur more than once. */
  public List<Map.Entry<String, byte[]>> headers() {
    return Json.list(json, "headers").stream()
        .<Map.Entry<String, byte[]>>map(header -> new SimpleImmutableEntry<>((String) Json.field(header, "key"), bytes(header, "value")))
        .toList();
  }

  @Override
  public String toString() {
    return "partition " + partition() + ", offset " + offset() + ": " + Loss.printable(keyText() + "=" + valueText());
  }

  private Number number(String name) {
    return (Number) Json.field(json, name);
  }

  private static byte[] bytes(Object object, String name) {
    Object encoded = Json.field(object, name);
    return encoded == null ? null : Base64.getDecoder().decode((String) encoded);
  }

  private static String text(byte[] bytes) {
    return bytes == null ? null : new String(bytes, UTF_8);
  }
}
