package io.github.zkcontroller.tests;

import io.github.zkcontroller.Cluster;
import java.io.IOException;

/** Starts a cluster, prints the id of its process, and holds it until standard input ends. */
final class Hold {
  void main() throws IOException {
    Cluster.start(); // never closed
    ProcessHandle.current().children().forEach(child -> IO.println("holding " + child.pid()));
    System.in.readAllBytes();
  }
}
