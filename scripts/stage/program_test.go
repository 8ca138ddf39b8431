package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
)

func TestLicenseSections(t *testing.T) {
	const gos = "Copyright The Go Authors"
	for name, c := range map[string]struct {
		files   map[string]string
		missing string
	}{
		"in GOROOT":          {map[string]string{"go/LICENSE": gos, "m/COPYING": "MIT"}, ""},
		"beside GOROOT":      {map[string]string{"LICENSE": gos, "m/COPYING": "MIT"}, ""},
		"none of Go":         {map[string]string{"m/COPYING": "MIT"}, "Go"},
		"another's beside":   {map[string]string{"LICENSE": "GPL", "m/COPYING": "MIT"}, "Go"},
		"none of the module": {map[string]string{"LICENSE": gos}, "example.org/m"},
		"blank":              {map[string]string{"go/LICENSE": gos, "m/COPYING": "\n"}, "example.org/m"},
	} {
		t.Run(name, func(t *testing.T) {
			dir, files := t.TempDir(), fstest.MapFS{"go/VERSION": {}, "m/go.mod": {}}
			for path, text := range c.files {
				files[path] = &fstest.MapFile{Data: []byte(text)}
			}
			if err := os.CopyFS(dir, files); err != nil {
				t.Fatal(err)
			}
			goroot, modules := filepath.Join(dir, "go"), []string{"example.org/m " + filepath.Join(dir, "m")}
			var warnings strings.Builder
			text, err := licenseSections(goroot, modules, false, &warnings)
			if err != nil {
				t.Fatalf("a user's build fails: %v", err)
			}
			_, err = licenseSections(goroot, modules, true, &warnings)
			if c.missing == "" {
				want := "\n==== Go ====\n\n" + gos + "\n==== example.org/m ====\n\nMIT"
				if string(text) != want || err != nil || warnings.Len() > 0 {
					t.Errorf("text %q, error %v, warnings %q", text, err, &warnings)
				}
			} else if want := "no license of " + c.missing; err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(warnings.String(), want) {
				t.Errorf("want %q; error %v, warnings %q", want, err, &warnings)
			}
		})
	}
}
