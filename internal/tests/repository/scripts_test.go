package repository

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// runWithoutRealParts runs a copy of a script as a user who is not root, and has
// an old Maven, and no C compiler, Docker or Java.
func runWithoutRealParts(t *testing.T, args ...string) (string, error) {
	t.Helper()
	testenv.Require(t, testenv.Bash)
	root := t.TempDir()
	if err := os.CopyFS(filepath.Join(root, "scripts"), os.DirFS(filepath.Join(testenv.Root(), "scripts"))); err != nil {
		t.Fatal(err)
	}
	bin := filepath.Join(root, "bin")
	if err := os.Mkdir(bin, 0o755); err != nil {
		t.Fatal(err)
	}
	for name, body := range map[string]string{
		"id": "echo 1000", "apt-get": "echo apt-get ran", "mvn": "echo Apache Maven 3.8.7",
		"cc": "exit 127", "docker": "exit 127", "java": "exit 127", "javac": "exit 127",
	} {
		if err := os.WriteFile(filepath.Join(bin, name), []byte("#!/bin/sh\n"+body+"\n"), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	cmd := exec.Command("bash", args...)
	cmd.Dir = root
	cmd.Env = append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"), "TEST_RESULTS=", "SUDO_USER=")
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func TestJudgeThatCannotRunSaysSo(t *testing.T) {
	for _, form := range []string{"full", "short"} {
		out, err := runWithoutRealParts(t, "scripts/judges.sh", form, "traces")
		if err == nil || !strings.Contains(out, "traces: FAILED, no javac; install it") {
			t.Errorf("%s: error %v, output:\n%s", form, err, out)
		}
	}
}

func TestDepsListsWhatAUserCannotInstall(t *testing.T) {
	out, err := runWithoutRealParts(t, "scripts/deps.sh")
	if err == nil || strings.Contains(out, "apt-get ran") {
		t.Errorf("error %v, output:\n%s", err, out)
	}
	for _, want := range []string{"install JDK 25 or later", "install Maven 3.10 or later", "missing:.* gcc", "sudo make deps"} {
		if !regexp.MustCompile(want).MatchString(out) {
			t.Errorf("want %q in:\n%s", want, out)
		}
	}
}

func TestUpSaysWhatIsMissingBeforeItBuilds(t *testing.T) {
	testenv.Require(t, testenv.Bash) // and make
	for missing, java := range map[string]string{"Java": "exit 127", "Maven": "exit 0"} {
		bin := t.TempDir()
		for _, name := range []string{"basename", "bash", "cat", "dirname", "env", "tr"} {
			path, err := exec.LookPath(name)
			if err = errors.Join(err, os.Symlink(path, filepath.Join(bin, name))); err != nil {
				t.Fatal(err)
			}
		}
		if err := os.WriteFile(filepath.Join(bin, "java"), []byte("#!/bin/sh\n"+java+"\n"), 0o755); err != nil {
			t.Fatal(err)
		}
		// The build would print its command, which is "false".
		cmd := exec.Command("make", "up", "GO=false")
		cmd.Dir = testenv.Root()
		cmd.Env = []string{"PATH=" + bin, "ZKC_JARS=" + t.TempDir(), "COMPOSE_PROJECT_NAME=never-started"}
		out, err := cmd.CombinedOutput()
		advice := regexp.MustCompile(`no Docker daemon answers, and ` + missing + ` is missing.\n.*\n +make demo\n.*zkcontroller dev --listen 2181`)
		if err == nil || !advice.Match(out) || strings.Contains(string(out), "false build") {
			t.Errorf("without %s: error %v, output:\n%s", missing, err, out)
		}
	}
}

func TestImageGetsALinuxBinary(t *testing.T) {
	t.Chdir(testenv.Root())
	testenv.Require(t, testenv.Bash) // and make, which plain "go test" does not need
	dockerfile, err := os.ReadFile("Dockerfile")
	if err != nil {
		t.Fatal(err)
	}
	copied := regexp.MustCompile(`AS prebuilt\nCOPY .* (\S+) /\n`).FindSubmatch(dockerfile)[1] // a pattern
	out, err := exec.Command("make", "-n", "image-binary", "GOOS=darwin").CombinedOutput()
	if err != nil || !regexp.MustCompile(`GOOS=linux .* -o `+string(copied)+` `).Match(out) {
		t.Errorf("the image gets %s; error %v, built by:\n%s", copied, err, out)
	}
}

// A script plays Docker, since a real daemon cannot show both a registry and the lack of one.
func TestImageOfZooKeeperIsThePublicOneIfPossible(t *testing.T) {
	t.Chdir(testenv.Root())
	testenv.Require(t, testenv.Bash)
	const standIn = "zkcontroller-zookeeper-stand-in"
	for name, c := range map[string]struct {
		succeeds string // a shell pattern for Docker's arguments
		code     int
		want     string
	}{
		"present":         {"image*zookeeper:3.9|image*stand-in*", 0, `^zookeeper:3\.9\n$`},
		"pulled":          {"pull*zookeeper:3.9|image*stand-in*", 0, `^zookeeper:3\.9\n$`},
		"only a stand-in": {"image*stand-in*", 0, `cannot pull .*: refused\n.*using the stand-in .*\n` + standIn},
		"neither":         {"info", 3, `cannot pull .*: refused\n.*images.sh makes one\n$`},
	} {
		bin := t.TempDir()
		docker := "#!/bin/sh\ncase $* in " + c.succeeds + ") exit ;; esac\necho refused >&2\nexit 1\n"
		if err := os.WriteFile(filepath.Join(bin, "docker"), []byte(docker), 0o755); err != nil {
			t.Fatal(err)
		}
		cmd := exec.Command("bash", "scripts/images.sh", "--no-build")
		cmd.Env = append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"))
		out, err := cmd.CombinedOutput()
		if cmd.ProcessState.ExitCode() != c.code || !regexp.MustCompile(c.want).Match(out) {
			t.Errorf("%s: error %v, output:\n%s", name, err, out)
		}
	}
}

func TestImageFindsTheCommit(t *testing.T) {
	t.Chdir(testenv.Root())
	if _, err := os.Stat("/bin/sh"); err != nil {
		t.Skip("this system has no /bin/sh to run the script")
	}
	const commit, other, branch = "0123456789abcdef", "fedcba9876543210", "refs/heads/main"
	for name, c := range map[string]struct {
		files map[string]string
		want  string
	}{
		"no repository": {nil, ""},
		"detached":      {map[string]string{"HEAD": commit}, commit},
		"a branch":      {map[string]string{"HEAD": "ref: " + branch, branch: commit, "packed-refs": other + " " + branch}, commit},
		"packed":        {map[string]string{"HEAD": "ref: " + branch, "packed-refs": "# pack-refs\n" + commit + " " + branch + "\n" + other + " " + branch + "2"}, commit},
		"no commit yet": {map[string]string{"HEAD": "ref: " + branch}, ""},
	} {
		dir := t.TempDir()
		for file, text := range c.files {
			path := filepath.Join(dir, file)
			if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text+"\n"), 0o644)); err != nil {
				t.Fatal(err)
			}
		}
		if out, err := exec.Command("/bin/sh", "scripts/head-commit.sh", dir).CombinedOutput(); err != nil || strings.TrimSpace(string(out)) != c.want {
			t.Errorf("%s: %q, error %v; want %q", name, out, err, c.want)
		}
	}
}

func TestPackagingAndReleaseAcceptTheSameTags(t *testing.T) {
	t.Chdir(testenv.Root())
	pattern := func(file string) string {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		return string(regexp.MustCompile(`(?i)\$tag =~ (\S+)`).FindSubmatch(text)[1])
	}
	if built, released := pattern("scripts/package.sh"), pattern(".github/workflows/release.yml"); built != released {
		t.Errorf("packaging accepts %s, but the workflow %s", built, released)
	}
}
