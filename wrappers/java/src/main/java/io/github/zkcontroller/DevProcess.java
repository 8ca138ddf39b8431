package io.github.zkcontroller;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.SECONDS;

import java.io.BufferedReader;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeoutException;

/** A child that runs {@code dev --fixture}. It ends when its input closes, so also when the JVM is killed. */
final class DevProcess {
  private static final int START_SECONDS = 120;
  private static final int STOP_SECONDS = 10;
  private static final int KEPT_OUTPUT = 16_384;

  private final Process process;
  private final StringBuffer output = new StringBuffer();
  private final Thread outputReader;

  DevProcess(String... flags) {
    List<String> command = new ArrayList<>(List.of(Program.path().toString(), "dev", "--fixture"));
    command.addAll(List.of(flags));
    ProcessBuilder builder = new ProcessBuilder(command);
    // These would be meant for another cluster.
    builder.environment().keySet().removeIf(name -> name.startsWith("ZKC_"));
    try {
      process = builder.start();
    } catch (IOException e) {
      throw new ClusterException(e.getMessage() + "; if that folder forbids programs (noexec), set java.io.tmpdir to another", e);
    }
    outputReader = background(this::keepOutput);
  }

  /** Returns the object that the program prints when the cluster is ready, or else ends the program. */
  Object awaitReady() {
    FutureTask<String> line = new FutureTask<>(process.inputReader(UTF_8)::readLine);
    background(line);
    String problem = "zkcontroller did not start";
    try {
      String ready = line.get(START_SECONDS, SECONDS);
      if (ready != null) {
        return Json.parse(ready);
      }
    } catch (TimeoutException _) {
      problem += " within " + START_SECONDS + " seconds";
    } catch (ExecutionException | ClusterException e) {
      problem += " (" + e.getMessage() + ")";
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
      problem = "interrupted while zkcontroller started";
    }
    stop();
    throw new ClusterException(problem + "; " + state());
  }

  /** Says whether the program runs, and what it last wrote to standard error. */
  String state() {
    try {
      outputReader.join(1000); // a program that is just ending has more to say
      process.waitFor(1, SECONDS);
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    }
    return (process.isAlive() ? "it is running" : "it ended with exit code " + process.exitValue())
        + (output.isEmpty() ? "" : ":\n" + output.toString().strip());
  }

  String output() {
    try {
      outputReader.join(1000); // the last warning may still be in the pipe; only a failed test waits for it
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    }
    return output.toString().strip();
  }

  void stop() {
    try {
      process.getOutputStream().close();
      if (process.waitFor(STOP_SECONDS, SECONDS)) {
        return;
      }
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    } catch (IOException _) {
      // The signal ends it instead.
    }
    process.destroyForcibly().onExit().join();
  }

  private void keepOutput() {
    try (BufferedReader reader = process.errorReader(UTF_8)) {
      for (String line = reader.readLine(); line != null; line = reader.readLine()) {
        output.append(line).append('\n');
        output.delete(0, Math.max(0, output.length() - KEPT_OUTPUT));
      }
    } catch (IOException _) {
      // destroyForcibly has closed the stream.
    }
  }

  private static Thread background(Runnable work) {
    return Thread.ofPlatform().name("zkcontroller-output").daemon().start(work);
  }
}
