//go:build unix

package zkserver

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// Logs and snapshots hold SCRAM keys and digests, whatever the mode of the directory around them.
func TestOnlyTheOwnerCanReadTheData(t *testing.T) {
	o := Options{Clock: NewManualClock(), DataDir: t.TempDir(), NoForceSync: true, SnapCount: 2}
	if err := os.Chmod(o.DataDir, 0o755); err != nil {
		t.Fatal(err)
	}
	s := serverFor(t, o)
	c := dial(t, s, 10*time.Second)
	for _, path := range []string{"/a", "/b", "/c", "/d"} {
		c.create(path, "secret", 0)
	}
	awaitSnapshots(s)
	s.Close()
	var names string
	err := filepath.Walk(filepath.Join(o.DataDir, "version-2"), func(_ string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		names += " " + info.Name()
		if info.Mode().Perm()&0o077 != 0 {
			t.Errorf("%s has the mode %v", info.Name(), info.Mode())
		}
		return nil
	})
	if err != nil || !strings.Contains(names, " log.") || !strings.Contains(names, " snapshot.") {
		t.Errorf("found%s, %v", names, err)
	}
}
