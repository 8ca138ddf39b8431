package pytest

import (
	"archive/zip"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// shared is a folder outside the checkout that lasts for all tests.
var shared string

func TestMain(m *testing.M) {
	var err error
	if shared, err = os.MkdirTemp("", "pytest-"); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	code := testenv.RunWithProgram(m, &program.Path)
	os.RemoveAll(shared)
	os.Exit(code)
}

var licenses = []string{"LICENSE", "NOTICE", "THIRD_PARTY_LICENSES"}

// small goes into wheels that nobody installs, because compressing the program takes seconds.
const small = "/bin/sh"

func wrapperFile(name string) string {
	return filepath.Join(testenv.Root(), "wrappers", "python", name)
}

// buildWheels runs the script of "make package" on folders like its own, and returns the wheels.
func buildWheels(dir, version string, platforms ...string) ([]string, error) {
	args := []string{filepath.Join(dir, "dist"), version}
	for _, platform := range platforms {
		folder := filepath.Join(dir, "zkcontroller_"+version+"_"+platform)
		err := errors.Join(os.Mkdir(folder, 0o755), os.Symlink(small, filepath.Join(folder, programFor(platform))))
		for _, name := range licenses {
			err = errors.Join(err, os.WriteFile(filepath.Join(folder, name), []byte(platform), 0o644))
		}
		if err != nil {
			return nil, err
		}
		args = append(args, folder)
	}
	if err := setUp(os.Environ(), wrapperFile("build.sh"), args...); err != nil {
		return nil, err
	}
	return filepath.Glob(filepath.Join(dir, "dist", "*"))
}

func programFor(platform string) string {
	if strings.HasPrefix(platform, "windows") {
		return "zkcontroller.exe"
	}
	return "zkcontroller"
}

func setUp(env []string, name string, args ...string) error {
	ctx, cancel := context.WithTimeout(context.Background(), testenv.Patience)
	defer cancel()
	cmd := testenv.Command(ctx, name, args...)
	cmd.Dir, cmd.Env = shared, env
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", cmd, err, out)
	}
	return nil
}

// withoutPath returns this process's environment with a PATH on which there is nothing.
func withoutPath() []string {
	return append(os.Environ(), "PATH="+filepath.Join(shared, "nothing"), "PYTHONPATH=")
}

// pipInstall installs the fixture as docs/testing.md says, with only the given programs on the PATH.
func pipInstall(programs []string, args ...string) error {
	path, err := os.MkdirTemp(shared, "path")
	if err != nil {
		return err
	}
	for _, name := range programs {
		file, err := exec.LookPath(name)
		if err == nil {
			err = os.Symlink(file, filepath.Join(path, name))
		}
		if err != nil {
			return err
		}
	}
	pins := wrapperFile("constraints.txt")
	env := append(withoutPath(), "PATH="+path, "GO=", "PIP_CONSTRAINT="+pins, "PIP_BUILD_CONSTRAINT="+pins)
	return setUp(env, filepath.Join(shared, "venv", "bin", "python"),
		slices.Concat([]string{"-m", "pip", "install", "--disable-pip-version-check", "--no-compile"}, args, []string{wrapperFile("")})...)
}

var install = sync.OnceValue(func() error {
	if err := setUp(os.Environ(), "python3", "-m", "venv", "venv"); err != nil {
		return err
	}
	return pipInstall([]string{"go"}, "pytest", "pytest-xdist", "confluent-kafka", "pytest-recording", "pytest-socket", "pyfakefs")
})

// installed returns a command of the virtual environment with the wheel. Nothing activates that environment.
func installed(t *testing.T, name string) string {
	t.Helper()
	testenv.Require(t, testenv.Python)
	testenv.Require(t, testenv.Bash)
	if err := install(); err != nil {
		t.Fatal(err)
	}
	return filepath.Join(shared, "venv", "bin", name)
}

func TestCommandRunsTheProgram(t *testing.T) {
	out, err := exec.Command(installed(t, "zkcontroller"), "version").Output()
	if err != nil || !strings.HasPrefix(string(out), "zkcontroller ") || !strings.Contains(string(out), runtime.Version()) {
		t.Errorf("got %q and error %v, want the program's version", out, err)
	}
}

func TestInstallsThatCannotWork(t *testing.T) {
	installed(t, "python")
	if err := pipInstall(nil); err == nil || !strings.Contains(err.Error(), "go is not on the PATH") {
		t.Errorf("without Go: %v", err)
	}
	if err := pipInstall([]string{"go"}, "-e"); err == nil || !strings.Contains(err.Error(), "leave out -e") {
		t.Errorf("editable: %v", err)
	}
}

func TestNoSourceDistribution(t *testing.T) {
	python := installed(t, "python")
	if err := setUp(os.Environ(), python, "-m", "pip", "install", "--constraint", wrapperFile("constraints.txt"), "hatchling"); err != nil {
		t.Fatal(err)
	}
	cmd := testenv.Command(t.Context(), python, "-B", "-m", "hatchling", "build", "--target", "sdist", "--directory", t.TempDir())
	cmd.Dir = wrapperFile("")
	expect(t, cmd, 1, "would lack the Go source")
}

func TestWheelsOfAllPlatforms(t *testing.T) {
	installed(t, "python")
	dir := t.TempDir()
	tags := map[string]string{
		"linux_amd64":   "manylinux2014_x86_64.manylinux_2_17_x86_64.musllinux_1_1_x86_64",
		"linux_arm64":   "manylinux2014_aarch64.manylinux_2_17_aarch64.musllinux_1_1_aarch64",
		"darwin_amd64":  "macosx_13_0_x86_64",
		"darwin_arm64":  "macosx_13_0_arm64",
		"windows_amd64": "win_amd64",
	}
	if _, err := buildWheels(dir, "v1.2.3-rc.1", slices.Collect(maps.Keys(tags))...); err != nil {
		t.Fatal(err)
	}
	wheels, _ := filepath.Glob(filepath.Join(dir, "dist", "*"))
	if err := setUp(os.Environ(), wrapperFile("build.sh"), append([]string{"check"}, wheels...)...); err != nil {
		t.Error(err)
	}
	for platform, tag := range tags {
		wheel, err := zip.OpenReader(filepath.Join(dir, "dist", "zkcontroller-1.2.3rc1-py3-none-"+tag+".whl"))
		if err != nil {
			t.Fatal(err)
		}
		defer wheel.Close()
		const info = "zkcontroller-1.2.3rc1.dist-info/"
		for _, name := range licenses {
			if text, err := fs.ReadFile(wheel, info+"licenses/"+name); string(text) != platform {
				t.Errorf("%s has the %s of %q; error %v", platform, name, text, err)
			}
		}
		if text, err := fs.ReadFile(wheel, info+"METADATA"); err != nil || strings.Contains(string(text), "Requires-Dist") {
			t.Errorf("%s must depend on nothing; error %v, metadata:\n%s", platform, err, text)
		}
		for _, name := range []string{"py.typed", "bin/" + programFor(platform)} {
			if _, err := fs.Stat(wheel, "zkcontroller/"+name); err != nil {
				t.Errorf("%s: %v", platform, err)
			}
		}
	}
}

func TestVersions(t *testing.T) {
	installed(t, "python")
	for version, want := range map[string]string{
		"v0.0.0-20260102030405-abcdef123456":         "0.0.0.dev20260102030405+abcdef123456",
		"v1.2.4-0.20260102030405-abcdef123456+dirty": "1.2.4.dev20260102030405+abcdef123456.dirty",
		"v1.2.3-rc1.0.20260102030405-abcdef123456":   "1.2.3rc1.post0.dev20260102030405+abcdef123456",
		"v1.2.3-4-gabcdef1":                          "1.2.3.post4+gabcdef1",
		"v0.0.0+devel":                               "0.0.0+devel",
	} {
		wheels, err := buildWheels(t.TempDir(), version, "linux_amd64")
		if err != nil || len(wheels) != 1 || !strings.HasPrefix(filepath.Base(wheels[0]), "zkcontroller-"+want+"-") {
			t.Errorf("%s: got %v and error %v, want version %s", version, wheels, err, want)
		}
	}
	if _, err := buildWheels(t.TempDir(), "v1.2.3-nightly", "linux_amd64"); err == nil || !strings.Contains(err.Error(), "use a tag such as") {
		t.Errorf("a version that Python cannot express: %v", err)
	}
}
