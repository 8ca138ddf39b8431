package junit

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

var turns = flag.Int("turns", 1, "how often TestSpring runs the project on each kind of broker")

// TestSpring runs a Spring Boot project with and without the adapter's dependency of docs/libraries.md, and logs what each run costs.
func TestSpring(t *testing.T) {
	testenv.Require(t, testenv.Java)
	testenv.Require(t, testenv.Bash)
	t.Setenv("MAVEN_OPTS", os.Getenv("MAVEN_OPTS")+" "+strings.Join(quickJVM, " "))
	cache, version := mavenInstall(t)
	dependency := pageBlock(t, "docs/libraries.md", "Spring", "xml", version)
	first := []string{"<dependencies>", "<dependencies>" + dependency}
	hideGo(t)

	t.Run("Boot 4", func(t *testing.T) {
		kafka, ours := newShop(t, cache), newShop(t, cache, first...)
		for range *turns {
			kafka.passes(t, true)
			ours.passes(t, false)
		}
		ours.adapterPasses(t)
	})
	t.Run("Boot 3", func(t *testing.T) {
		ours := newShop(t, cache, append(first, "4.2.1", "3.5.16",
			"org.springframework.boot</groupId><artifactId>spring-boot-starter-kafka", "org.springframework.kafka</groupId><artifactId>spring-kafka")...)
		ours.passes(t, false)
		ours.adapterPasses(t)
		out, _, err := ours.mvn(t, "surefire:test", "-Dtest=AdapterTest#takenListener*", "-Dkafka.version=3.7.2", fmt.Sprint("-Dport=", testenv.FreePort(t)))
		if err != nil || !strings.Contains(out, "a port of @EmbeddedKafka is not available") {
			t.Errorf("on Kafka 3.7: error %v:\n%s", err, out)
		}
	})
	t.Run("wrong order", func(t *testing.T) {
		newShop(t, cache, "</dependencies>", dependency+"</dependencies>").fails(t, "make it the first dependency")
	})
	t.Run("old release", func(t *testing.T) {
		newShop(t, cache, append(first, "spring-kafka-test</artifactId>", "spring-kafka-test</artifactId><version>3.2.5</version>"+
			"<exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>")...).fails(t, "3.2.6 or later")
	})
}

// shop is a copy of the project in testdata/spring/shop.
type shop struct{ dir, cache string }

// newShop copies and compiles the project, with pairs of old and new text replaced in its POM.
func newShop(t *testing.T, cache string, oldnew ...string) shop {
	s := shop{t.TempDir(), cache}
	must(t, os.CopyFS(s.dir, os.DirFS("testdata/spring/shop")))
	pom, err := os.ReadFile(filepath.Join(s.dir, "pom.xml"))
	must(t, err)
	must(t, os.WriteFile(filepath.Join(s.dir, "pom.xml"), []byte(strings.NewReplacer(oldnew...).Replace(string(pom))), 0o644))
	run(t, s.dir, "mvn", "-B", "-Dmaven.repo.local="+cache, "test-compile")
	return s
}

// mvn returns the output, and the CPU time of Maven and all its descendants.
func (s shop) mvn(t *testing.T, args ...string) (string, time.Duration, error) {
	cmd := testenv.Command(t.Context(), "mvn", append([]string{"-B", "-Dmaven.repo.local=" + s.cache}, args...)...)
	cmd.Dir = s.dir
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return string(out), cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(), err
}

func (s shop) passes(t *testing.T, onKafka bool) {
	start := time.Now()
	out, cpu, err := s.mvn(t, "surefire:test")
	if err != nil || !strings.Contains(out, "Tests run: 4, Failures: 0, Errors: 0, Skipped: 0") {
		t.Fatalf("on Kafka: %t; error %v:\n%s", onKafka, err, out)
	}
	if started := strings.Contains(out, "kafka.server."); started != onKafka {
		t.Errorf("Kafka has logged: %t, want %t", started, onKafka)
	}
	t.Logf("on Kafka: %-5t %5.1f s, %5.1f s of CPU", onKafka, time.Since(start).Seconds(), cpu.Seconds())
}

// adapterPasses adds the tests that cannot run on Kafka, and runs them.
func (s shop) adapterPasses(t *testing.T) {
	must(t, os.CopyFS(filepath.Join(s.dir, "src/test"), os.DirFS("testdata/spring/adapter")))
	port := testenv.FreePorts(t, 4)
	out, _, err := s.mvn(t, "test", "-Dtest=AdapterTest", fmt.Sprint("-Dport=", port), "-DargLine="+strings.Join(quickJVM, " "))
	if err != nil || !strings.Contains(out, "Tests run: 13, Failures: 0, Errors: 0, Skipped: 0") {
		t.Errorf("error %v:\n%s", err, out)
	}
	if want := "zkcontroller: warning: shop.AdapterTest.faultHitsNothing: a fault hit nothing"; !strings.Contains(out, want) {
		t.Errorf("the output should have %q:\n%s", want, out)
	}
}

func (s shop) fails(t *testing.T, want string) {
	if out, _, err := s.mvn(t, "surefire:test"); err == nil || !strings.Contains(out, want) {
		t.Errorf("error %v, and the output should have %q:\n%s", err, want, out)
	}
}
