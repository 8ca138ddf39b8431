package browser

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
)

// tab is a browser window of one test.
type tab struct {
	t      testing.TB
	ctx    context.Context
	origin string
	watch  *watch
}

// newTab opens an empty window of 1200 pixels for the pages of a host.
func newTab(t testing.TB, host string) *tab {
	t.Helper()
	ctx, closeTab := chromedp.NewContext(sharedBrowser(t))
	t.Cleanup(closeTab)
	p := &tab{t: t, ctx: ctx, origin: "http://" + host, watch: &watch{origin: "http://" + host}}
	if err := chromedp.Listen(ctx, p.watch.see); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		for _, complaint := range p.watch.complaints() {
			t.Error(complaint)
		}
		p.screenshot("")
	})
	p.resize(1200, 800)
	p.scheme("light")
	call(p, emulation.SetFocusEmulationEnabled, emulation.SetFocusEmulationEnabledParams{Enabled: true}) // only one window has the real focus
	return p
}

// open shows a page in a new window.
func open(t testing.TB, host, path string) *tab {
	t.Helper()
	p := newTab(t, host)
	p.visit(path)
	return p
}

func try[T any](p *tab, action chromedp.Action[T]) (T, error) {
	ctx, cancel := context.WithTimeout(p.ctx, patience)
	defer cancel()
	return chromedp.Run(ctx, action)
}

func must[T any](p *tab, action chromedp.Action[T]) T {
	p.t.Helper()
	result, err := try(p, action)
	if err != nil {
		p.t.Fatal(err)
	}
	return result
}

// call sends a command of the DevTools protocol.
func call[P, R any](p *tab, command cdp.Command[P, R], params P) R {
	p.t.Helper()
	return must(p, func(ctx context.Context, _ *chromedp.Target) (R, error) { return chromedp.Call(ctx, command, params) })
}

// script returns JavaScript in which each %s is an argument as JSON.
func script(format string, args ...any) string {
	quoted := make([]any, len(args))
	for i, arg := range args {
		quoted[i], _ = json.Marshal(arg) // they are strings and numbers
	}
	return fmt.Sprintf(format, quoted...)
}

// eval returns the value of a script. That works also where the page's own scripts are off.
func eval[T any](p *tab, format string, args ...any) T {
	p.t.Helper()
	return must(p, chromedp.Evaluate[T](script(format, args...), chromedp.EvalAwaitPromise))
}

// until waits until a script is true. It may fail meanwhile, as it does between two pages.
func (p *tab) until(format string, args ...any) {
	p.t.Helper()
	condition := script(format, args...)
	var err error
	if !eventually(func() (yes bool) {
		yes, err = try(p, chromedp.Evaluate[bool]("Boolean("+condition+")"))
		return yes
	}) {
		p.t.Fatalf("never true: %s (last error: %v); the page says:\n%.3000s", condition, err, p.text("body"))
	}
}

// untilText waits until a visible element has a phrase.
func (p *tab) untilText(selector, phrase string) {
	p.t.Helper()
	p.until(`[...document.querySelectorAll(%s)].some((e) => e.checkVisibility() && e.innerText.includes(%s))`, selector, phrase)
}

// text returns what a reader sees of the first matching element, if there is one.
func (p *tab) text(selector string) string {
	p.t.Helper()
	return eval[string](p, `((e) => e?.checkVisibility() ? e.innerText : "")(document.querySelector(%s))`, selector)
}

func (p *tab) count(selector string) int {
	p.t.Helper()
	return eval[int](p, `document.querySelectorAll(%s).length`, selector)
}

func (p *tab) visit(path string) {
	p.t.Helper()
	if response := must(p, chromedp.NavigateResponse(p.origin+path)); response != nil && response.Status != 200 {
		p.t.Fatalf("%s: status %d: %s", path, response.Status, p.text("body"))
	}
}

func (p *tab) resize(width, height int64) {
	p.t.Helper()
	must(p, chromedp.EmulateViewport(width, height))
}

// scheme sets the system's colours to light or dark. It also asks for reduced motion, so that no replay plays by itself.
func (p *tab) scheme(name string) { p.prefers(name, "reduce") }

func (p *tab) prefers(scheme, motion string) {
	p.t.Helper()
	call(p, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{
		{Name: "prefers-color-scheme", Value: scheme}, {Name: "prefers-reduced-motion", Value: motion}}})
}

// screenshot keeps what the window shows, under the test's name and a suffix.
func (p *tab) screenshot(suffix string) {
	p.t.Helper()
	picture, err := try(p, func(ctx context.Context, _ *chromedp.Target) (page.CaptureScreenshotResult, error) {
		return chromedp.Call(ctx, page.CaptureScreenshot, page.CaptureScreenshotParams{OptimizeForSpeed: new(true)})
	})
	if err != nil {
		p.t.Errorf("screenshot: %v", err)
		return
	}
	keepPicture(p.t, suffix, picture.Data)
}

func keepPicture(t testing.TB, suffix string, picture []byte) {
	t.Helper()
	const folder = ".cache/test/screenshots"
	name := strings.TrimSuffix(strings.ReplaceAll(t.Name(), "/", "-")+"-"+suffix, "-") + ".png"
	err := os.MkdirAll(folder, 0o755)
	if err == nil {
		err = os.WriteFile(filepath.Join(folder, name), picture, 0o644)
	}
	if err != nil {
		t.Error(err)
	}
}
