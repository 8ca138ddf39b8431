package configkeys

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// Settings returns zero for a misspelled key, and users are told that a key without parts has no effect.
func TestKeysThatBrokersReadHaveParts(t *testing.T) {
	parts := map[string]Parts{}
	for k := range All() {
		parts[k.Name] = k.By
	}
	read := regexp.MustCompile(`\.(?:text|number|bool|milliseconds)\("([^"]+)"\)`)
	files, _ := filepath.Glob("../../ports/brokerport/*.go")
	found := false
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		src, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range read.FindAllStringSubmatch(string(src), -1) {
			found = true
			if parts[m[1]] == 0 {
				t.Errorf("%s reads %s; name the parts that act on it in table.go", file, m[1])
			}
		}
	}
	if !found {
		t.Errorf("nothing in package brokerport matches %s; update the pattern", read)
	}
}
