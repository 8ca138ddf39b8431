package main

import (
	"os"
	"path/filepath"
	"testing"
)

func TestCaseFileWithAByteOrderMark(t *testing.T) {
	const text = `{"id":"R","when":[{"do":"elect","broker":1}]}`
	wide := "\xff\xfe"
	for _, b := range []byte(text) {
		wide += string([]byte{b, 0})
	}
	for _, data := range []string{"\uFEFF" + text, wide} {
		path := filepath.Join(t.TempDir(), "R-000.json")
		if err := os.WriteFile(path, []byte(data), 0o600); err != nil {
			t.Fatal(err)
		}
		if c, err := readCase(path); err != nil || c.ID != "R" {
			t.Errorf("%.8q: %v", data, err)
		}
	}
}
