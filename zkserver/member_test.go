package zkserver

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
)

// The data of an ensemble are refused, also at a second attempt. Those of an
// ensemble of one open, and so do those that an earlier release has continued.
func TestFolderOfAMember(t *testing.T) {
	const super = "super:D/InIHSb7yEEbrWz8b9l71RjZJU="
	for _, tc := range []struct {
		name, config string
		lock         time.Duration // how much newer than the epoch our lock file is; 0: there is none
		refuse       bool
	}{
		{"three members", "server.1=a:1:2:participant;3\nserver.2=b:1:2:participant;3\nserver.3=c:1:2:participant;3\nversion=0", 0, true},
		{"of a release without the list", "", 0, true},
		{"one member", "server.1=a:1:2:participant;3\nversion=0", 0, false},
		{"taken over before", "", time.Hour, false},
		{"ours before it joined an ensemble", "", -time.Hour, true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			o := Options{Clock: NewManualClock(), DataDir: t.TempDir(), NoForceSync: true, SuperDigest: super}
			s := serverFor(t, o)
			c := dial(t, s, 10*time.Second)
			c.digest("super:test")
			c.create("/a", "", 0)
			if tc.config != "" {
				c.must(zkwire.OpSetData, setBody(configPath, tc.config))
			}
			s.Close()
			lock := filepath.Join(o.DataDir, "version-2", "zkserver.lock")
			if tc.lock == 0 {
				if err := os.Remove(lock); err != nil {
					t.Fatal(err)
				}
			}
			if err := os.WriteFile(filepath.Join(o.DataDir, "version-2", "currentEpoch"), []byte("1"), 0o600); err != nil {
				t.Fatal(err)
			}
			if err := os.Chtimes(filepath.Join(o.DataDir, "version-2", "currentEpoch"), time.Time{}, time.Now().Add(-tc.lock)); err != nil {
				t.Fatal(err)
			}
			for range 2 { // a refusal is not forgotten
				s, err := New(o)
				if refused := err != nil && strings.Contains(err.Error(), "member of an ensemble"); refused != tc.refuse {
					t.Errorf("refused: %v, %v", refused, err)
				}
				if s != nil {
					s.Close()
				}
			}
		})
	}
}
