package zkfiles

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// holder starts a process that keeps a file open until the test ends.
func holder(t *testing.T, cwd, name string, args ...string) {
	t.Helper()
	cmd := exec.Command("/bin/sh", append([]string{"-c", `echo; read x`, name}, args...)...)
	if strings.HasPrefix(name, ">") || strings.HasPrefix(name, "<") {
		cmd = exec.Command("/bin/sh", "-c", "exec 3"+name+"; echo; read x")
	}
	cmd.Dir = cwd
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { in.Close(); cmd.Wait() })
	if _, err := out.Read(make([]byte, 1)); err != nil { // it has opened the file
		t.Fatal(err)
	}
}

// TestFolderOfARunningServer: Apache's server takes no lock, so it is found by
// the log that it writes to, or by its configuration.
func TestFolderOfARunningServer(t *testing.T) {
	for _, tc := range []struct {
		name string
		busy bool
		hold func(dir string) []string
	}{
		{"writes to a log", true, func(dir string) []string { return []string{">>" + filepath.Join(dir, "version-2", "log.1")} }},
		{"reads a log", false, func(dir string) []string {
			os.WriteFile(filepath.Join(dir, "version-2", "log.1"), nil, 0o600)
			return []string{"<" + filepath.Join(dir, "version-2", "log.1")}
		}},
		{"has it in its configuration", true, func(dir string) []string {
			cfg := filepath.Join(dir, "zoo.cfg")
			os.WriteFile(cfg, []byte("dataDir="+dir+"\n"), 0o600)
			return []string{"org.apache.zookeeper.server.quorum.QuorumPeerMain", cfg}
		}},
		{"has another one in its configuration", false, func(dir string) []string {
			return []string{"org.apache.zookeeper.server.ZooKeeperServerMain", "2181", filepath.Join(dir, "other")}
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			dir := t.TempDir()
			if err := os.Mkdir(filepath.Join(dir, "version-2"), 0o700); err != nil {
				t.Fatal(err)
			}
			args := tc.hold(dir)
			holder(t, dir, args[0], args[1:]...)
			s, err := Open(Options{DataDir: dir})
			if busy := errors.As(err, new(*LockedError)); busy != tc.busy {
				t.Errorf("in use: %v, %v", busy, err)
			}
			if s != nil {
				s.Close()
			}
		})
	}
}
