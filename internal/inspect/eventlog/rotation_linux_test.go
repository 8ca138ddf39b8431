package eventlog

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/base/filelock"
)

// On macOS, closing any descriptor of a file drops the lock of a writer that is rotating it.
func TestLookingAtALogKeepsItsLock(t *testing.T) {
	for name, look := range map[string]func(*os.File){
		"endsMidLine": func(f *os.File) { endsMidLine(f) },
		"CheckAppend": func(f *os.File) { _ = CheckAppend(f.Name()) },
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "events")
			open := func() *os.File {
				f, err := os.OpenFile(path, appendFlags, 0o644)
				if err != nil {
					t.Fatal(err)
				}
				t.Cleanup(func() { f.Close() })
				return f
			}
			holder, other := open(), open()
			if _, err := holder.WriteString("{"); err != nil {
				t.Fatal(err)
			}
			restore := filelock.UseProcessLocks()
			err := filelock.TryLock(holder)
			look(holder)
			restore() // Linux's own locks conflict with it, as another process would
			if second := filelock.TryLock(other); err != nil || !errors.Is(second, filelock.ErrHeld) {
				t.Errorf("first lock: %v; second lock: %v", err, second)
			}
		})
	}
}
