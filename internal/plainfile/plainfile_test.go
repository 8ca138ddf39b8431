package plainfile

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestList(t *testing.T) {
	dir := t.TempDir()
	var want []string
	for i := range 50 { // more than one call returns
		want = append(want, fmt.Sprintf("%0100d", i))
		if err := os.WriteFile(filepath.Join(dir, want[i]), nil, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := List(dir)
	if slices.Sort(got); err != nil || !slices.Equal(got, want) {
		t.Errorf("%d of %d names: %v", len(got), len(want), err)
	}
	for _, name := range []string{want[0], "missing"} {
		if _, err := List(filepath.Join(dir, name)); err == nil {
			t.Errorf("%s was listed", name)
		}
	}
}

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
