package browser

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// patience limits every wait. It is reached only by a test that fails.
const patience = 90 * time.Second

// program is the zkcontroller binary.
var program string

// browser is the one Chromium of all tests.
var browser struct {
	once sync.Once
	ctx  context.Context
	stop func()
	err  error
}

func TestMain(m *testing.M) {
	// The pictures belong to the main module.
	if err := os.Chdir(testenv.Root()); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	code := testenv.RunWithProgram(m, &program)
	if browser.stop != nil {
		browser.stop()
	}
	os.Exit(code)
}

// findBrowser returns the path of Chromium, or skips or fails the test.
func findBrowser(t testing.TB) string {
	t.Helper()
	testenv.Require(t, testenv.Browser)
	names := []string{"chromium", "chromium-browser", "google-chrome"}
	if name := os.Getenv("TEST_BROWSER"); name != "" {
		names = []string{name}
	}
	for _, name := range names {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
	}
	t.Fatalf("%s is not on the PATH; install Chromium (on Debian: make deps), or name it in TEST_BROWSER", names[0])
	return ""
}

// sharedBrowser starts Chromium for the first test that needs it.
func sharedBrowser(t testing.TB) context.Context {
	t.Helper()
	path := findBrowser(t)
	browser.once.Do(func() {
		options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(path), chromedp.DisableGPU, chromedp.StartTimeout(patience),
			chromedp.Flag("no-sandbox", os.Geteuid() == 0), // as root it does not start otherwise
			chromedp.Flag("disable-quic", true), chromedp.Flag("disable-component-update", true), chromedp.Flag("no-proxy-server", true),
			chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"), // nothing leaves this machine
			chromedp.Flag("lang", "en-US"))
		allocator, release := chromedp.NewExecAllocator(context.Background(), options...)
		ctx, cancel := chromedp.NewContext(allocator)
		browser.ctx, browser.stop = ctx, func() {
			_ = chromedp.Cancel(ctx) // if it does not close in order, release kills it
			cancel()
			release()
		}
		if browser.err = chromedp.Do(ctx); browser.err == nil {
			t.Log("real: Chromium")
		}
	})
	if browser.err != nil {
		t.Fatalf("start %s: %v", path, browser.err)
	}
	return browser.ctx
}

// eventually asks until the answer is yes, and reports whether that came in time.
func eventually(ask func() bool) bool {
	deadline, tick := time.Now().Add(patience), time.NewTicker(50*time.Millisecond)
	defer tick.Stop()
	for !ask() {
		if now := <-tick.C; now.After(deadline) {
			return false
		}
	}
	return true
}
