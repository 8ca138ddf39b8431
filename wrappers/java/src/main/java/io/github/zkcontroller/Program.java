package io.github.zkcontroller;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.WRITE;

import java.io.IOException;
import java.io.InputStream;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;

/**
 * Unpacks the program from its jar, once, into a private temporary folder. The JVM locks a file in
 * that folder for as long as it lives, so that later ones can remove the folder if it was killed.
 */
final class Program {
  private static final String PREFIX = "zkcontroller-junit-";
  private static final String NAME = platform().startsWith("windows") ? "zkcontroller.exe" : "zkcontroller";
  private static Path path;
  private static FileChannel lock; // the garbage collector would release it

  private Program() {}

  static synchronized Path path() {
    if (path == null) {
      String artifact = "zkcontroller-" + platform();
      try (InputStream packed = Program.class.getResourceAsStream("/" + artifact + "/" + NAME)) {
        if (packed == null) {
          String version = Objects.toString(Program.class.getPackage().getImplementationVersion(), "VERSION");
          throw new ClusterException("the program for this platform is not on the class path; add the test dependency"
              + " io.github.zkcontroller:" + artifact + ":" + version
              + " (releases have Linux and macOS on amd64 and arm64, and Windows on amd64)");
        }
        path = unpack(packed);
      } catch (IOException e) {
        throw new ClusterException("cannot unpack zkcontroller: " + e + "; set java.io.tmpdir to another folder", e);
      }
    }
    return path;
  }

  /** Returns the platform in Go's words. */
  private static String platform() {
    String os = System.getProperty("os.name").toLowerCase(Locale.ROOT).split(" ")[0].replace("mac", "darwin");
    return os + "-" + System.getProperty("os.arch").replace("x86_64", "amd64").replace("aarch64", "arm64");
  }

  private static Path unpack(InputStream packed) throws IOException {
    // A test's static mock of Instant does not reach a new thread.
    String ours = CompletableFuture.supplyAsync(Program::prefixOfThisJvm, Thread.ofPlatform()::start).join();
    Path folder = Files.createTempDirectory(ours).toAbsolutePath(); // with mode 0700
    Path program = folder.resolve(NAME);

    // The file gets its name once it is locked, so that no other JVM takes it for abandoned.
    lock = FileChannel.open(folder.resolve("new"), CREATE_NEW, WRITE);
    lock.tryLock();
    Files.move(folder.resolve("new"), folder.resolve("lock"));
    Runtime.getRuntime().addShutdownHook(new Thread(() -> remove(folder, lock), "zkcontroller-cleanup"));

    try (DirectoryStream<Path> others = Files.newDirectoryStream(folder.getParent(), PREFIX + "*")) {
      for (Path other : others) {
        // Another class loader of this JVM may have a folder. Closing its file would release its lock.
        if (!other.getFileName().toString().startsWith(ours)) {
          removeIfAbandoned(other, folder);
        }
      }
    }
    Files.copy(packed, program);
    if (!program.toFile().setExecutable(true)) {
      throw new IOException("cannot make " + program + " executable");
    }
    return program;
  }

  private static String prefixOfThisJvm() {
    ProcessHandle jvm = ProcessHandle.current();
    return PREFIX + jvm.pid() + "-" + jvm.info().startInstant().orElse(Instant.EPOCH).toEpochMilli() + "-";
  }

  private static void remove(Path folder, FileChannel itsLock) {
    try {
      Files.deleteIfExists(folder.resolve(NAME));
      Files.delete(folder.resolve("lock"));
      itsLock.close(); // Windows may keep a deleted file until it is closed
      Files.delete(folder);
    } catch (IOException _) {
      // Windows cannot delete a program that still runs. The lock file then stays, so a later JVM tries again.
    }
  }

  private static void removeIfAbandoned(Path other, Path ours) {
    try {
      if (!Files.isDirectory(other, NOFOLLOW_LINKS) || !Files.getOwner(other, NOFOLLOW_LINKS).equals(Files.getOwner(ours))) {
        return;
      }
      try (FileChannel file = FileChannel.open(other.resolve("lock"), WRITE)) {
        if (file.tryLock() != null) {
          remove(other, file);
        }
      }
    } catch (IOException _) {
      // Another JVM is creating or removing that folder.
    }
  }
}
