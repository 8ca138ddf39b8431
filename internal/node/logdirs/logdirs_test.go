package logdirs

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sirupsen/logrus/hooks/test"
)

// A directory that a file system refuses is logged and left to the broker, which
// has others; with none that works, and with foreign data, there is no start.
func TestLogDirs(t *testing.T) {
	root := t.TempDir()
	at := func(name string) string { return filepath.Join(root, name) }
	write := func(path, text string) {
		t.Helper()
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	write(at("file"), "")
	write(at("other/meta.properties"), "version=0\nbroker.id=9\n")
	write(at("cluster/meta.properties"), "version=0\nbroker.id=1\ncluster.id=x\n")
	if err := os.Symlink(at("good"), at("alias")); err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir(at("good"), 0o755); err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		dirs, want string
		kind       string
		told       int
	}{
		{"good", "", "", 0},
		{"good new", "", "", 0},
		{"file good", "", "", 2}, // by the check and by the claim
		{"file", "not a directory", "I/O", 0},
		{"good other", "data of broker 9", "foreign", 0},
		{"good cluster", "data of cluster x", "foreign", 0},
		{"good good", "one folder", "duplicate", 0},
		{"good new/../good", "one folder", "duplicate", 0},
		{"good alias", "one folder", "duplicate", 0},
	} {
		var dirs []string
		for name := range strings.FieldsSeq(tc.dirs) {
			dirs = append(dirs, root+"/"+name)
		}
		log, hook := test.NewNullLogger()
		err := Check(dirs, 1, log)
		if err == nil {
			err = Claim(dirs, 1, "ours", log)
		}
		var kind string
		switch {
		case IsIO(err):
			kind = "I/O"
		case errors.Is(err, ErrDuplicate):
			kind = "duplicate"
		case err != nil:
			kind = "foreign"
		}
		if kind != tc.kind || tc.want == "" && err != nil || tc.want != "" && (err == nil || !strings.Contains(err.Error(), tc.want)) || len(hook.AllEntries()) != tc.told {
			t.Errorf("%s: kind %q, %v, %d lines of the log; want kind %q, %q, %d lines", tc.dirs, kind, err, len(hook.AllEntries()), tc.kind, tc.want, tc.told)
		}
	}
}

// A power cut could leave the file empty, which turned the checks off.
func TestClaimRestoresMissingIDs(t *testing.T) {
	const directory = "directory.id=AAAAAAAAAAAAAAAAAAAAZA\n"
	for _, left := range []string{"", "\x00\x00\x00", "version=0\nbroker.id=1\n", "cluster.id=ours\n", "\n" + directory} {
		dirs := []string{t.TempDir()}
		path := filepath.Join(dirs[0], "meta.properties")
		log, _ := test.NewNullLogger()
		if err := errors.Join(os.WriteFile(path, []byte(left), 0o644), Check(dirs, 1, log), Claim(dirs, 1, "ours", log)); err != nil {
			t.Fatalf("%q: %v", left, err)
		}
		data, _ := os.ReadFile(path)
		if Check(dirs, 2, log) == nil || Claim(dirs, 1, "theirs", log) == nil || strings.Contains(string(data), directory) != strings.Contains(left, directory) {
			t.Errorf("%q became %q", left, data)
		}
	}
}
