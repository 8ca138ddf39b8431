package brokers

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/base/filelock"
)

// On macOS, closing any descriptor of .lock would release the lock of the directory.
func TestCheckOfALogDirKeepsItsLock(t *testing.T) {
	dir := t.TempDir()
	var holder, rival *os.File
	for _, f := range []**os.File{&holder, &rival} {
		var err error
		if *f, err = os.Create(filepath.Join(dir, ".lock")); err != nil {
			t.Fatal(err)
		}
		defer (*f).Close()
	}
	restore := filelock.UseProcessLocks()
	err := errors.Join(filelock.TryLock(holder), canWrite(dir))
	restore() // Linux's own locks conflict with the process's, as another process would
	if err != nil {
		t.Fatal(err)
	}
	if err := filelock.TryLock(rival); !errors.Is(err, filelock.ErrHeld) {
		t.Errorf("the lock is gone: %v", err)
	}
}
