package dashboard

import (
	"io/fs"
	"net/http"
	"net/http/httptest"
	"regexp"
	"testing"

	"github.com/sirupsen/logrus"
	logtest "github.com/sirupsen/logrus/hooks/test"

	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
)

func TestFailedPageIsLoggedOnce(t *testing.T) {
	source, err := Saved(t.Context(), treetest.Healthy().Tree)
	if err != nil {
		t.Fatal(err)
	}
	log, logged := logtest.NewNullLogger()
	s := New(Options{Source: source, Events: timeline.NewRing(), Log: log})
	defer s.Close()
	wrongView := s.html(func(*request) (*page, error) { return &page{template: "topics", view: 1}, nil })
	for range 3 {
		w := httptest.NewRecorder()
		wrongView(w, httptest.NewRequest(http.MethodGet, "/topics?filter=a", nil))
		if w.Code != http.StatusInternalServerError {
			t.Errorf("status %d, want 500", w.Code)
		}
	}
	if n := len(logged.AllEntries()); n != 1 {
		t.Fatalf("%d lines were logged, want 1", n)
	}
	if e := logged.LastEntry(); e.Level != logrus.ErrorLevel || e.Data["page"] != "/topics?filter=a" || e.Data[logrus.ErrorKey] == nil {
		t.Errorf("got %s %v, want an error with the page and the cause", e.Level, e.Data)
	}
}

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
