package io.github.zkcontroller;

import static java.util.stream.Collectors.joining;

import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Enough JSON for the program's routes. A library could conflict with the version that a project uses. */
final class Json {
  private final String text;
  private int at;

  private Json(String text) {
    this.text = text;
  }

  /** Returns a Map, List, String, Double, Boolean or null. */
  static Object parse(String text) {
    try {
      return new Json(text).value();
    } catch (IndexOutOfBoundsException | NumberFormatException e) {
      throw new ClusterException("zkcontroller's answer is not JSON: " + text.strip(), e);
    }
  }

  static Object field(Object object, String name) {
    return object instanceof Map<?, ?> map ? map.get(name) : null;
  }

  /** Returns a field that holds a list. Go writes an empty one as null. */
  static List<?> list(Object object, String name) {
    Object value = field(object, name);
    return value == null ? List.of() : (List<?>) value;
  }

  static String write(Object value) {
    return switch (value) {
      case null -> "null";
      case Number _, Boolean _ -> value.toString();
      case Map<?, ?> map -> map.entrySet().stream()
          .map(e -> write(String.valueOf(e.getKey())) + ":" + write(e.getValue())).collect(joining(",", "{", "}"));
      case Collection<?> items -> items.stream().map(Json::write).collect(joining(",", "[", "]"));
      default -> value.toString().chars()
          .mapToObj(c -> c < ' ' || c == '"' || c == '\\' ? String.format("\\u%04x", c) : String.valueOf((char) c))
          .collect(joining("", "\"", "\""));
    };
  }

  private Object value() {
    if (take("{")) {
      Map<Object, Object> object = new HashMap<>();
      for (; !take("}"); take(",")) {
        Object key = value();
        take(":");
        object.put(key, value());
      }
      return object;
    }
    if (take("[")) {
      List<Object> array = new ArrayList<>();
      for (; !take("]"); take(",")) {
        array.add(value());
      }
      return array;
    }
    if (take("\"")) {
      return string();
    }
    if (take("null")) {
      return null;
    }
    if (take("true")) {
      return true;
    }
    if (take("false")) {
      return false;
    }
    int start = at;
    while ("+-.eE0123456789".indexOf(text.charAt(at)) >= 0) {
      at++;
    }
    return Double.valueOf(text.substring(start, at));
  }

  private String string() {
    StringBuilder s = new StringBuilder();
    for (char c = text.charAt(at++); c != '"'; c = text.charAt(at++)) {
      if (c != '\\') {
        s.append(c);
      } else if (text.charAt(at) == 'u') {
        s.append((char) Integer.parseInt(text.substring(at + 1, at + 5), 16));
        at += 5;
      } else {
        s.append("\"\\/\b\f\n\r\t".charAt("\"\\/bfnrt".indexOf(text.charAt(at++))));
      }
    }
    return s.toString();
  }

  private boolean take(String token) {
    while (Character.isWhitespace(text.charAt(at))) {
      at++;
    }
    boolean found = text.startsWith(token, at);
    if (found) {
      at += token.length();
    }
    return found;
  }
}
