package kraftprocess

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/platform"
)

// Installation is a Java runtime and the jars of Kafka 3.9.
type Installation struct {
	Java        string // the program
	JavaVersion int    // such as 17
	Libs        string // the folder of jars
	Version     string // Kafka's, such as 3.9.1
}

const (
	minJava     = 11
	javaRemedy  = "install Java 11 or later, and set JAVA_HOME or add it to PATH"
	kafkaRemedy = "give the folder of an unpacked Apache Kafka 3.9.x"
)

var (
	coreJar     = regexp.MustCompile(`^kafka_2\.\d+-(\d+(?:\.\d+)+).*\.jar$`)
	javaVersion = regexp.MustCompile(`(?m)^\S+ version "(?:1\.)?(\d+)`)
	javaHome    = regexp.MustCompile(`(?m)^\s*java\.home = (.+)$`)
)

// Find checks that dir is a distribution of Kafka 3.9 or a folder of its jars,
// and finds Java by JAVA_HOME or PATH. Its errors wrap ErrKafka or ErrJava.
func Find(ctx context.Context, dir string) (Installation, error) {
	if err := CheckPlatform(); err != nil {
		return Installation{}, err
	}
	var in Installation
	if err := in.findKafka(dir); err != nil {
		return Installation{}, fmt.Errorf("%w: %w: %s", ErrKafka, err, kafkaRemedy)
	}
	if err := in.findJava(ctx); ctx.Err() != nil {
		return Installation{}, ctx.Err()
	} else if err != nil {
		return Installation{}, fmt.Errorf("%w: %w: %s", ErrJava, err, javaRemedy)
	}
	return in, nil
}

// CheckPlatform refuses a system on which the controller can have no data folder.
func CheckPlatform() error {
	return platform.CheckDataFolder("starting a KRaft controller", "run this on another machine")
}

func (in *Installation) findKafka(dir string) (err error) {
	if info, err := os.Stat(filepath.Join(dir, "libs")); err == nil && info.IsDir() {
		dir = filepath.Join(dir, "libs")
	}
	files, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	var versions []string
	for _, f := range files {
		if m := coreJar.FindStringSubmatch(f.Name()); m != nil && !slices.Contains(versions, m[1]) {
			versions = append(versions, m[1])
		}
	}
	switch {
	case len(versions) == 0:
		return fmt.Errorf("%s has no kafka_*.jar", dir)
	case len(versions) > 1:
		return fmt.Errorf("%s mixes Kafka %s", dir, strings.Join(versions, " and "))
	case !strings.HasPrefix(versions[0], "3.9."):
		return fmt.Errorf("%s holds Kafka %s", dir, versions[0])
	}
	// Without the binding to log4j the child would run but never log its state.
	for _, pattern := range []string{"kafka-clients-*.jar", "kafka-metadata-*.jar", "zookeeper-*.jar", "slf4j-*4j*.jar"} {
		if !slices.ContainsFunc(files, func(f os.DirEntry) bool {
			ok, _ := filepath.Match(pattern, f.Name())
			return ok
		}) {
			return fmt.Errorf("%s has no %s", dir, pattern)
		}
	}
	in.Version = versions[0]
	if in.Libs, err = filepath.Abs(dir); strings.ContainsRune(in.Libs, os.PathListSeparator) {
		return fmt.Errorf("%s contains %q, which Java does not allow in a class path", in.Libs, os.PathListSeparator)
	}
	return err
}

func (in *Installation) findJava(ctx context.Context) (err error) {
	if home := os.Getenv("JAVA_HOME"); home != "" {
		if in.Java, err = exec.LookPath(filepath.Join(home, "bin", "java")); err != nil {
			return fmt.Errorf("JAVA_HOME is %s, which has no bin/java", home)
		}
	} else if in.Java, err = exec.LookPath("java"); err != nil {
		return fmt.Errorf("JAVA_HOME is not set and PATH has no java")
	}
	cmd := exec.CommandContext(ctx, in.Java, "-Xmx32m", "-XX:-UsePerfData", "-XshowSettings:properties", "-version")
	cmd.Env, cmd.WaitDelay = environment("HOME", "JAVA_HOME"), 5*time.Second
	out, err := cmd.CombinedOutput()
	m := javaVersion.FindSubmatch(out)
	if err != nil || m == nil {
		first, _, _ := strings.Cut(strings.TrimSpace(string(out)), "\n")
		return fmt.Errorf("%s does not report its version (%s)", in.Java, cmp.Or(first, "no output"))
	}
	if in.JavaVersion, _ = strconv.Atoi(string(m[1])); in.JavaVersion < minJava {
		return fmt.Errorf("%s is Java %d", in.Java, in.JavaVersion)
	}
	// Go past a wrapper script: it may add options, and it would get our signals.
	if m := javaHome.FindSubmatch(out); m != nil {
		if java, err := exec.LookPath(filepath.Join(string(m[1]), "bin", "java")); err == nil {
			in.Java = java
		}
	}
	in.Java, err = filepath.Abs(in.Java)
	return err
}

// environment returns a child's environment. Variables such as JAVA_TOOL_OPTIONS
// can carry agents, addresses and logins, so only a known few are passed on.
func environment(more ...string) []string {
	env := []string{"LC_ALL=C.UTF-8"} // English system errors, any file name
	for _, name := range append(more, "PATH", "LD_LIBRARY_PATH", "TZ") {
		if value, ok := os.LookupEnv(name); ok {
			env = append(env, name+"="+value)
		}
	}
	return env
}
