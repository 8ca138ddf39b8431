package browser

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/runtime"
)

// watch notes what no page may do. Violations of the content security policy are entries of the browser's log.
type watch struct {
	origin string

	mu      sync.Mutex
	noted   []string
	excused []string
	loads   int // of whole documents
}

func (w *watch) see(event any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	note := func(format string, args ...any) { w.noted = append(w.noted, fmt.Sprintf(format, args...)) }
	switch e := event.(type) {
	case *runtime.EventExceptionThrown:
		note("exception: %v", e.ExceptionDetails)
	case *runtime.EventConsoleAPICalled:
		note("console.%s was called", e.Type)
	case *log.EventEntryAdded:
		if e.Entry.Level == "error" || e.Entry.Level == "warning" {
			note("console, %s: %s (%s)", e.Entry.Source, e.Entry.Text, e.Entry.URL)
		}
	case *page.EventJavascriptDialogOpening:
		note("a script opened a dialog: %s", e.Message)
	case *network.EventRequestWillBeSent:
		// Chromium draws its own controls, such as the one for dates, from data addresses.
		if url := e.Request.URL; !strings.HasPrefix(url, w.origin+"/") && !strings.HasPrefix(url, "data:") {
			note("request to another origin: %s", url)
		}
	case *page.EventFrameNavigated:
		w.loads++
	}
}

// excuse allows the complaints with a phrase, in a test that causes them.
func (w *watch) excuse(phrase string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.excused = append(w.excused, phrase)
}

func (w *watch) complaints() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(w.noted), func(complaint string) bool {
		return slices.ContainsFunc(w.excused, func(phrase string) bool { return strings.Contains(complaint, phrase) })
	})
}

func (w *watch) documents() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.loads
}

func TestWatchNotesWhatNoPageMayDo(t *testing.T) {
	t.Parallel()
	other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer other.Close()
	p := open(t, startDev(t).host, "/help")
	for _, c := range []struct{ deed, complaint string }{
		{`console.error("wrong")`, "console.error"},
		{`setTimeout(() => { throw new Error("wrong") })`, "exception"},
		{`document.body.setAttribute("style", "color: red")`, "Content Security Policy"},
		{script(`location.assign(%s)`, other.URL), other.URL},
	} {
		eval[any](p, "void ("+c.deed+")")
		if !eventually(func() bool { return strings.Contains(strings.Join(p.watch.complaints(), "\n"), c.complaint) }) {
			t.Fatalf("%s was not noted: %q", c.deed, p.watch.complaints())
		}
		p.watch.excuse(c.complaint)
	}
	p.until(`location.origin === %s`, other.URL)
}
