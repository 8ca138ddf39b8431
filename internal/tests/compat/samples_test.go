package compat

import (
	"archive/zip"
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
)

// samples returns the stored files that match a pattern, from the folders of all releases.
func samples(t *testing.T, pattern string) []string {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join("testdata", "*", pattern))
	must(t, err)
	if len(paths) == 0 {
		t.Fatalf("no release in testdata has %s", pattern)
	}
	return paths
}

func releaseOf(path string) string { return filepath.Base(filepath.Dir(path)) }

// unpack returns a temporary folder with the files of an archive.
func unpack(t *testing.T, path string) string {
	t.Helper()
	archive, err := zip.OpenReader(path)
	must(t, err)
	defer archive.Close()
	dir := t.TempDir()
	must(t, os.CopyFS(dir, archive))
	return dir
}

func decodeLines[T any](t *testing.T, lines []string) []T {
	t.Helper()
	values := make([]T, len(lines))
	for i, line := range lines {
		must(t, json.Unmarshal([]byte(line), &values[i]))
	}
	return values
}
