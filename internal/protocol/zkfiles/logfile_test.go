package zkfiles

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// A full disk lets a file grow by a hole, but takes no bytes. So does a file
// opened with O_APPEND, which refuses WriteAt.
func TestNoLogWithoutAHeader(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log.1")
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	var l logFile
	defer l.abandon()
	if err := l.begin(f, nil, false); err == nil {
		t.Fatal("the header was written")
	}
	if _, err := os.Stat(path); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a log without a header stays: %v", err)
	}
}
