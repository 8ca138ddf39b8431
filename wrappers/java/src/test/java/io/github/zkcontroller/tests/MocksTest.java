package io.github.zkcontroller.tests;

import static io.github.zkcontroller.tests.ClusterTest.PATIENCE;
import static io.github.zkcontroller.tests.ClusterTest.assertContains;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTimeoutPreemptively;
import static org.junit.jupiter.api.Assertions.fail;
import static org.mockito.Mockito.CALLS_REAL_METHODS;
import static org.mockito.Mockito.mockStatic;
import static org.mockito.Mockito.never;

import io.github.zkcontroller.Cluster;
import io.github.zkcontroller.KafkaCluster;
import java.io.File;
import java.net.URL;
import java.net.URLClassLoader;
import java.net.http.HttpRequest;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.mockito.MockedStatic;

/** Uses clusters while the test has replaced or occupied something that the whole JVM shares. */
class MocksTest {
  private static void killLeader(Cluster kafka) {
    int leader = kafka.leader("orders", 0);
    kafka.kill(leader);
    assertNotEquals(leader, kafka.leader("orders", 0));
    assertContains(String.join("\n", kafka.timeline()), "broker " + leader + " killed");
  }

  @Test
  @KafkaCluster(topics = "orders:1:3")
  void callsIgnoreAMockedClock(Cluster kafka) {
    Instant past = Instant.parse("2020-01-01T00:00:00Z");
    assertTimeoutPreemptively(PATIENCE, () -> {
      try (MockedStatic<Instant> clock = mockStatic(Instant.class, CALLS_REAL_METHODS)) {
        clock.when(Instant::now).thenReturn(past);
        killLeader(kafka);
        assertEquals(past, Instant.now());
      }
    });
  }

  @Test
  @KafkaCluster(topics = "orders:1:3", secure = true)
  void secureCallsIgnoreAClockThatReturnsNull(Cluster kafka) {
    assertTimeoutPreemptively(PATIENCE, () -> {
      try (MockedStatic<Instant> clock = mockStatic(Instant.class)) {
        killLeader(kafka);
        clock.verify(Instant::now, never());
      }
    });
  }

  // Only a class loader's first cluster unpacks the program.
  @Test
  void firstClusterStartsUnderAClockThatReturnsNull() throws Exception {
    List<URL> classPath = new ArrayList<>();
    for (String entry : System.getProperty("java.class.path").split(File.pathSeparator)) {
      classPath.add(new File(entry).toURI().toURL());
    }
    try (var loader = new URLClassLoader(classPath.toArray(new URL[0]), ClassLoader.getPlatformClassLoader())) {
      Class<?> fresh = loader.loadClass(Cluster.class.getName());
      try (MockedStatic<Instant> clock = mockStatic(Instant.class);
          var kafka = (AutoCloseable) fresh.getMethod("start", String[].class).invoke(null, (Object) new String[] {"--brokers=1"})) {
        assertEquals(1, fresh.getMethod("controller").invoke(kafka));
        clock.verify(Instant::now, never());
      }
    }
  }

  // HttpClient.sendAsync would wait for a thread of this pool.
  @Test
  @KafkaCluster(topics = "orders:1:3")
  void callsNeedNoThreadOfTheCommonPool(Cluster kafka) {
    int threads = ForkJoinPool.getCommonPoolParallelism();
    Semaphore started = new Semaphore(0);
    Semaphore finish = new Semaphore(0);
    for (int i = 0; i < threads; i++) {
      ForkJoinPool.commonPool().execute(() -> {
        started.release();
        finish.acquireUninterruptibly();
      });
    }
    try {
      assertTimeoutPreemptively(PATIENCE, () -> {
        started.acquire(threads);
        killLeader(kafka);
      });
    } finally {
      finish.release(threads);
    }
  }

  /** Its mock is still in force when the extension asks for the timeline, and when it closes the cluster. */
  @KafkaCluster(brokers = 1)
  static class MockedRequests {
    static MockedStatic<HttpRequest> requests;

    @TestFactory
    DynamicTest fails(Cluster kafka) {
      kafka.loseAnswer("EndTxn");
      requests = mockStatic(HttpRequest.class);
      return DynamicTest.dynamicTest("fails", () -> fail("the test's own failure"));
    }

    @AfterAll
    static void endMock() {
      requests.close();
    }
  }

  @Test
  void diagnosticsNeverThrow() {
    String output = ExtensionTest.run(0, 1, MockedRequests.class);
    assertContains(output, "the test's own failure");
    assertContains(output, "not available: java.lang.NullPointerException");
  }
}
