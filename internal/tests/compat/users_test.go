package compat

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// digests returns a line with the name and the digest of each file below a folder.
func digests(t *testing.T, dir string) (facts []string) {
	t.Helper()
	files := os.DirFS(dir)
	must(t, fs.WalkDir(files, ".", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := fs.ReadFile(files, path)
		facts = append(facts, fmt.Sprintf("%s %x", path, sha256.Sum256(text)))
		return err
	}))
	return facts
}

// TestUsersTestsAreUnchanged keeps anybody from adapting those tests to a break, which users could not do beforehand.
func TestUsersTestsAreUnchanged(t *testing.T) {
	t.Parallel()
	recordFile(t, "users.txt", func() []byte { return joinLines(digests(t, filepath.Join("testdata", *record, "users"))) })
	for _, dir := range recordings(t, "users") {
		if _, err := os.Stat(dir + ".txt"); err != nil {
			t.Errorf("%s has no digests; record them as doc.go says: %v", dir, err)
		}
	}
	for _, path := range recordings(t, "users.txt") {
		want, got := readLines(t, path), digests(t, strings.TrimSuffix(path, ".txt"))
		if gone, added := missing(want, got), missing(got, want); len(gone)+len(added) > 0 {
			t.Errorf("%s lists %q, but the folder has %q; restore the files, and mend the product instead", path, gone, added)
		}
	}
}

func TestUsersGoTests(t *testing.T) {
	t.Parallel()
	for _, path := range recordings(t, "users/*_test.go") {
		file, err := filepath.Abs(path)
		must(t, err)
		out, err := goCommand("test", "-vet=off", "-count=1", "-timeout=5m", "-v", file)
		if err != nil || !strings.Contains(out, "--- PASS") {
			t.Errorf("%s: error %v:\n%s", path, err, out)
		}
	}
}
