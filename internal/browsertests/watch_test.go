package browsertests

import (
	"fmt"
	"slices"
	"strings"
	"sync"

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
