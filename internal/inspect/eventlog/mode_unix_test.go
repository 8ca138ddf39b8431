//go:build unix

package eventlog

import (
	"os"
	"path/filepath"
	"testing"
)

func TestOnlyTheOwnerReadsANewLog(t *testing.T) {
	path := filepath.Join(t.TempDir(), "events")
	f, err := openRotating(path, 1)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteString("{}\n"); err != nil {
		t.Fatal(err)
	}
	if rotated, err := f.rotate(); !rotated || err != nil {
		t.Fatalf("rotated: %t, error %v", rotated, err)
	}
	for _, name := range []string{path, path + ".1"} {
		info, err := os.Stat(name)
		if err != nil {
			t.Fatal(err)
		}
		if mode := info.Mode().Perm(); mode != 0o600 {
			t.Errorf("%s has mode %s", name, mode)
		}
	}
}
