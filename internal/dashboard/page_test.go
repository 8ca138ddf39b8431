package dashboard

import (
	"io/fs"
	"regexp"
	"testing"
)

// The templates share one set of names, in which a later file silently replaces an earlier one's definition.
func TestNoTemplateIsDefinedTwice(t *testing.T) {
	files, err := fs.Glob(web, "web/*.html")
	if err != nil || len(files) == 0 {
		t.Fatalf("no templates: %v", err)
	}
	definition, definedIn := regexp.MustCompile(`\{\{-? ?define "([^"]+)"`), map[string]string{}
	for _, file := range files {
		text, err := web.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range definition.FindAllStringSubmatch(string(text), -1) {
			if earlier := definedIn[match[1]]; earlier != "" {
				t.Errorf("%s and %s both define %s", earlier, file, match[1])
			}
			definedIn[match[1]] = file
		}
	}
	if len(definedIn) == 0 {
		t.Error("no definition was found")
	}
}
