package io.github.zkcontroller.tests;

import io.github.zkcontroller.Cluster;
import java.io.IOException;

/** Starts a cluster, prints the id of its process, and holds it until standard input ends. */
final class Hold {
  private Hold() {}

  public static void main(String[] args) throws IOException {
    Cluster.start(); // never closed
    ProcessHandle.current().children().forEach(child -> System.out.println("holding " + child.pid()));
    System.in.readAllBytes();
  }
}
