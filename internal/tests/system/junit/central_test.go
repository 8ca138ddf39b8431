package junit

import (
	"archive/zip"
	"crypto/md5"
	"crypto/sha1"
	"encoding/xml"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// The version has every kind of character that Go puts into one.
const version = "0.0.1-0.test+dirty"

// archiveFolder returns a folder like those of scripts/package.sh.
func archiveFolder(t *testing.T) string {
	dir := filepath.Join(t.TempDir(), "zkcontroller_"+version+"_"+runtime.GOOS+"_"+runtime.GOARCH)
	must(t, os.Mkdir(dir, 0o755))
	must(t, os.Symlink(program.Path, filepath.Join(dir, "zkcontroller")))
	for _, name := range []string{"LICENSE", "NOTICE", "THIRD_PARTY_LICENSES"} {
		must(t, os.WriteFile(filepath.Join(dir, name), nil, 0o644))
	}
	return dir
}

// throwAwayKey makes a key in a keyring of the test's own, and returns its name. Without gpg it returns "".
func throwAwayKey(t *testing.T) string {
	if _, err := exec.LookPath("gpg"); err != nil {
		t.Log("gpg is missing, so signatures are not checked")
		return ""
	}
	home, err := os.MkdirTemp("", "gpg") // the agent's socket needs a short path
	must(t, err)
	t.Setenv("GNUPGHOME", home)
	t.Cleanup(func() {
		defer os.RemoveAll(home)
		must(t, exec.Command("gpgconf", "--homedir", home, "--kill", "gpg-agent").Run())
	})
	run(t, home, "gpg", "--batch", "--passphrase", "", "--quick-generate-key", "throw-away", "ed25519", "sign")
	return "throw-away"
}

func TestMavenCentral(t *testing.T) {
	testenv.Require(t, testenv.Java)
	testenv.Require(t, testenv.Bash)
	build, dir, key := filepath.Join(testenv.Root(), "wrappers", "java", "build.sh"), t.TempDir(), throwAwayKey(t)
	buildWith := func(key string) (string, error) {
		cmd := testenv.Command(t.Context(), build, dir, "v"+version, archiveFolder(t))
		cmd.Env = append(os.Environ(), "JAVADOC=", "MAINTAINER=Build & Test <test@example.invalid>", "GPG_KEY="+key)
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	if out, err := buildWith("unknown"); err == nil || !strings.Contains(out, "cannot sign with GPG_KEY=unknown") {
		t.Errorf("with an unknown key: %v\n%s", err, out)
	}
	for _, key := range slices.Compact([]string{"", key}) {
		if out, err := buildWith(key); err != nil || strings.Contains(out, "unsigned") != (key == "") {
			t.Fatalf("with the key %q: %v\n%s", key, err, out)
		}
	}
	run(t, dir, "tar", "-xzf", "zkcontroller_"+version+"_maven.tar.gz")
	read := func(file string) []byte {
		data, err := os.ReadFile(file)
		must(t, err)
		return data
	}
	for name, entries := range map[string][2]string{
		"zkcontroller-junit":  {group + "/Cluster.java", group + "/Cluster.html"},
		"zkcontroller-spring": {group + "/spring/Flags.java", group + "/spring/EmulatedKafkaBroker.html"},
		platform:              {"README", "README"},
	} {
		base := filepath.Join(dir, "repository", group, name, version, name+"-"+version)
		for _, file := range []string{base + ".pom", base + ".jar", base + "-sources.jar", base + "-javadoc.jar"} {
			data := read(file)
			if got, want := string(read(file+".md5"))+string(read(file+".sha1")), fmt.Sprintf("%x\n%x\n", md5.Sum(data), sha1.Sum(data)); got != want {
				t.Errorf("%s has the sums %q, want %q", file, got, want)
			}
			if key != "" {
				run(t, dir, "gpg", "--batch", "--verify", file+".asc", file)
			}
		}
		for i, file := range []string{base + "-sources.jar", base + "-javadoc.jar"} {
			jar, err := zip.OpenReader(file)
			must(t, err)
			_, err = fs.Stat(jar, entries[i])
			jar.Close()
			must(t, err)
		}
		var pom struct {
			Name        string `xml:"name"`
			Description string `xml:"description"`
			URL         string `xml:"url"`
			License     string `xml:"licenses>license>url"`
			Developer   string `xml:"developers>developer>organization"`
			Email       string `xml:"developers>developer>email"`
			Connection  string `xml:"scm>connection"`
			Browse      string `xml:"scm>url"`
		}
		must(t, xml.Unmarshal(read(base+".pom"), &pom))
		if slices.Contains([]string{pom.Name, pom.Description, pom.URL, pom.License, pom.Developer, pom.Email, pom.Connection, pom.Browse}, "") {
			t.Errorf("the POM of %s lacks a field: %+v", name, pom)
		}
	}
}
