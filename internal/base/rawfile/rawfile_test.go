package rawfile

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
)

func TestReadIsLikeReadFile(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "file")
	for _, size := range []int{0, 1, 127, 128, 129, 100_000} {
		want := bytes.Repeat([]byte("abc"), size)[:size]
		if err := os.WriteFile(path, want, 0o644); err != nil {
			t.Fatal(err)
		}
		if got, err := Read(path); err != nil || !bytes.Equal(got, want) {
			t.Errorf("read %d of %d bytes: %v", len(got), size, err)
		}
	}
	for _, path := range []string{dir, filepath.Join(dir, "missing")} {
		_, want := os.ReadFile(path)
		if _, err := Read(path); err == nil || err.Error() != want.Error() || os.IsNotExist(err) != os.IsNotExist(want) {
			t.Errorf("got %v, want %v", err, want)
		}
	}
}
