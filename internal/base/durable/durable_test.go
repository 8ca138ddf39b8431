package durable

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestReplaceSyncsBeforeAndAfterTheRename(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "dir")
	path := filepath.Join(dir, "file")
	if err := errors.Join(os.Mkdir(dir, 0o755), os.WriteFile(path, []byte("old"), 0o644)); err != nil {
		t.Fatal(err)
	}
	text := func(path string) string {
		data, _ := os.ReadFile(path)
		return string(data)
	}
	defer func(real func(*os.File) error) { sync = real }(sync)

	full := errors.New("disk full")
	sync = func(*os.File) error { return full }
	if err := Replace(path, []byte("new"), 0o644); !errors.Is(err, full) || text(path) != "old" || text(path+".tmp") != "" {
		t.Errorf("after a failed sync: %v, and the file has %q", err, text(path))
	}

	var synced []string
	sync = func(f *os.File) error {
		synced = append(synced, fmt.Sprintf("%s %q while %s", filepath.Base(f.Name()), text(f.Name()), text(path)))
		return f.Sync()
	}
	if err := Replace(path, []byte("new"), 0o644); err != nil {
		t.Fatal(err)
	}
	if want := []string{`file.tmp "new" while old`, `dir "" while new`}; !slices.Equal(synced, want) {
		t.Errorf("synced %q, want %q", synced, want)
	}
}
