package junit

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

func TestMain(m *testing.M) { program.Main(m) }

const (
	group    = "io/github/zkcontroller"
	tests    = "io.github.zkcontroller.tests."
	platform = "zkcontroller-" + runtime.GOOS + "-" + runtime.GOARCH
)

// quickJVM makes short-lived JVMs start sooner.
var quickJVM = []string{"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"}

func TestJUnit(t *testing.T) {
	testenv.Require(t, testenv.Java)
	testenv.Require(t, testenv.Bash)
	t.Setenv("MAVEN_OPTS", os.Getenv("MAVEN_OPTS")+" "+strings.Join(quickJVM, " "))
	wrapper := filepath.Join(testenv.Root(), "wrappers", "java")
	build := filepath.Join(wrapper, "build.sh")
	cache, version := mavenInstall(t)
	project := t.TempDir()
	jar := func(name string) string {
		return filepath.Join(cache, group, name, version, name+"-"+version+".jar")
	}

	classes := t.TempDir()
	withoutProgram := classes + ":" + jar("zkcontroller-junit") + ":" + strings.TrimSpace(run(t, project, build, "classpath"))
	classpath := withoutProgram + ":" + jar(platform)
	sources, err := filepath.Glob(filepath.Join(wrapper, "src/test/java", group, "tests/*.java"))
	must(t, err)
	run(t, project, "javac", append([]string{"-J" + quickJVM[0], "-cp", classpath, "-d", classes}, sources...)...)

	hideGo(t)
	pom := pageBlock(t, "docs/libraries.md", "Java", "xml", version)
	t.Run("page", func(t *testing.T) { testPage(t, pom, cache, version) })
	t.Run("oldest JUnit", func(t *testing.T) {
		old := regexp.MustCompile(`(junit-jupiter</artifactId><version>)[^<]+`).ReplaceAllString(pom, "${1}5.9.0")
		if old == pom {
			t.Fatalf("the POM does not name junit-jupiter:\n%s", pom)
		}
		testPage(t, old, cache, version)
	})
	t.Run("methods and annotation", func(t *testing.T) { testSuite(t, classpath) })
	t.Run("killed JVM", func(t *testing.T) { testKilled(t, classpath) })
	t.Run("missing artifact", func(t *testing.T) {
		out, err := java(t, t.TempDir(), withoutProgram, tests+"Hold").CombinedOutput()
		if want := "io.github.zkcontroller:" + platform + ":" + version; err == nil || !strings.Contains(string(out), want) {
			t.Errorf("error %v, and the output should name %s:\n%s", err, want, out)
		}
	})
}

// mavenInstall runs the script of "make maven-install", and returns the local repository and the version that it prints.
func mavenInstall(t *testing.T) (cache, version string) {
	cache = mavenCache(t)
	t.Setenv("MAVEN_OPTS", os.Getenv("MAVEN_OPTS")+" -Dmaven.repo.local="+cache)
	out := run(t, t.TempDir(), filepath.Join(testenv.Root(), "wrappers", "java", "build.sh"), "install")
	_, version, found := strings.Cut(strings.TrimSpace(out), "Their version is ")
	if !found {
		t.Fatalf("no version in %q", out)
	}
	return cache, version
}

// pageBlock returns the first block of code in that language under a heading of a page.
func pageBlock(t *testing.T, name, heading, language, version string) string {
	page, err := os.ReadFile(filepath.Join(testenv.Root(), name))
	must(t, err)
	_, rest, _ := strings.Cut(string(page), "\n## "+heading+"\n")
	block := regexp.MustCompile("(?s)```" + language + "\n(.*?)```").FindStringSubmatch(rest)
	if block == nil {
		t.Fatalf("%q has no block of %s under %q", name, language, heading)
	}
	return strings.ReplaceAll(block[1], "VERSION", version)
}

// mavenCache returns a local repository without our artifacts. Maven would prefer those of an
// earlier run, and must not copy ours to the user's repository.
func mavenCache(t *testing.T) string {
	cache := filepath.Join(testenv.Root(), ".cache", "maven")
	forget := func() { must(t, os.RemoveAll(filepath.Join(cache, group))) }
	forget()
	t.Cleanup(forget)
	return cache
}

// testPage runs the test of docs/testing.md with a POM.
func testPage(t *testing.T, pom, cache, version string) {
	project := t.TempDir()
	must(t, os.MkdirAll(filepath.Join(project, "src/test/java"), 0o755))
	must(t, os.WriteFile(filepath.Join(project, "pom.xml"), []byte(pom), 0o644))
	must(t, os.WriteFile(filepath.Join(project, "src/test/java/OrdersTest.java"), []byte(pageBlock(t, "docs/testing.md", "Java", "java", version)), 0o644))
	if out := run(t, project, "mvn", "-B", "-Dmaven.repo.local="+cache, "test"); !strings.Contains(out, "Tests run: 1, Failures: 0, Errors: 0, Skipped: 0") {
		t.Errorf("the test did not run:\n%s", out)
	}
}

// testSuite runs the Java tests with settings that would break a cluster or its requests.
func testSuite(t *testing.T, classpath string) {
	t.Setenv("ZKC_CONFIG", filepath.Join(t.TempDir(), "missing.yaml"))
	closed := testenv.FreePort(t)
	tmp := t.TempDir()
	// Otherwise Mockito attaches itself, with a warning in the output that ExtensionTest checks.
	agent := "-javaagent:" + regexp.MustCompile(`[^:]*mockito-core[^:]*`).FindString(classpath)
	out, err := java(t, tmp, classpath, agent, "-Dhttp.proxyHost=127.0.0.1", fmt.Sprint("-Dhttp.proxyPort=", closed), "-Dhttp.nonProxyHosts=",
		"-Dcalls.table="+filepath.Join(testenv.Root(), "internal/node/fixture/testdata/calls.txt"),
		"org.junit.platform.console.ConsoleLauncher", "execute", "--fail-if-no-tests", "--disable-ansi-colors", "--disable-banner",
		"-c", tests+"ClusterTest", "-c", tests+"AimTest", "-c", tests+"ExtensionTest", "-c", tests+"CallsTest", "-c", tests+"MocksTest",
		"-c", tests+"MissTest", "-c", tests+"ReassignmentTest",
		"--config=junit.jupiter.execution.timeout.default="+fmt.Sprint(testenv.Patience.Seconds())).CombinedOutput()
	t.Logf("%s", out)
	must(t, err)
	wantFolders(t, tmp, 0)
}

func testKilled(t *testing.T, classpath string) {
	tmp := t.TempDir()
	// hold returns a JVM, the id of its cluster's process, and a function that lets the JVM end.
	hold := func() (jvm *testenv.Process, pid int, end func()) {
		cmd := java(t, tmp, classpath, tests+"Hold")
		stdin, err := cmd.StdinPipe()
		must(t, err)
		jvm = testenv.Start(t, "JVM", cmd)
		testenv.Eventually(t, "the cluster starts", func() bool {
			select {
			case <-jvm.Exited:
				t.Fatal("the JVM ended")
			default:
			}
			line := regexp.MustCompile(`holding (\d+)\n`).FindStringSubmatch(jvm.Output())
			if line != nil {
				pid, err = strconv.Atoi(line[1])
				must(t, err)
			}
			return line != nil
		})
		return jvm, pid, func() {
			must(t, stdin.Close())
			<-jvm.Exited
		}
	}
	ends := func(pid int) {
		testenv.Eventually(t, "the cluster's process ends", func() bool { return !running(pid) })
	}

	_, livingPID, endLiving := hold()
	killed, killedPID, _ := hold()
	wantFolders(t, tmp, 2)
	killed.Kill()
	ends(killedPID)

	_, _, endNext := hold()
	wantFolders(t, tmp, 2)
	endNext()
	wantFolders(t, tmp, 1)
	if !running(livingPID) {
		t.Error("the cluster of the living JVM has ended")
	}
	endLiving()
	ends(livingPID)
	wantFolders(t, tmp, 0)
}

// running does not count a zombie: in a container, nobody may reap it.
func running(pid int) bool {
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid)) // only Linux has it
	return syscall.Kill(pid, 0) == nil && !strings.Contains(string(stat), ") Z ")
}

// wantFolders checks that tmp holds n private folders and nothing else.
func wantFolders(t *testing.T, tmp string, n int) {
	t.Helper()
	entries, err := os.ReadDir(tmp)
	must(t, err)
	if len(entries) != n {
		t.Errorf("the temporary folder holds %v, want %d entries", entries, n)
	}
	for _, entry := range entries {
		info, err := entry.Info()
		must(t, err)
		if info.Mode().Perm() != 0o700 {
			t.Errorf("%s has mode %s", entry.Name(), info.Mode())
		}
	}
}

// hideGo sets a PATH that has every program of the present one except Go and zkcontroller.
func hideGo(t *testing.T) {
	bin := t.TempDir()
	for _, dir := range filepath.SplitList(os.Getenv("PATH")) {
		entries, _ := os.ReadDir(dir) // a PATH may name folders that do not exist
		for _, entry := range entries {
			if name := entry.Name(); name != "go" && name != "zkcontroller" {
				if err := os.Symlink(filepath.Join(dir, name), filepath.Join(bin, name)); !os.IsExist(err) {
					must(t, err)
				}
			}
		}
	}
	t.Setenv("PATH", bin)
}

func java(t *testing.T, tmp, classpath string, args ...string) *exec.Cmd {
	return testenv.Command(t.Context(), "java", slices.Concat(quickJVM, []string{"-Djava.io.tmpdir=" + tmp, "-cp", classpath}, args)...)
}

// run runs a command that has to succeed, and returns its standard output.
func run(t *testing.T, dir, name string, args ...string) string {
	t.Helper()
	var stderr strings.Builder
	cmd := testenv.Command(t.Context(), name, args...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", cmd, err, out, &stderr)
	}
	return string(out)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
