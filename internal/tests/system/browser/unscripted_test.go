package browser

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
)

func openUnscripted(t *testing.T, host, path string) *tab {
	t.Helper()
	p := newTab(t, host)
	call(p, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: true})
	p.visit(path)
	if p.count(".scripted") > 0 {
		t.Fatal("the page's scripts ran")
	}
	return p
}

// reloadsUntil visits a page until it has an element.
func (p *tab) reloadsUntil(path, selector string) {
	p.t.Helper()
	if !eventually(func() bool { p.visit(path); return p.count(selector) > 0 }) {
		p.t.Fatalf("%s never had %s:\n%s", path, selector, p.text("body"))
	}
}

// contents says what each kind of page must show, by the first element of its path.
var contents = map[string][]string{
	"":           {"#health", ".drawn-brokers .box", "#map tbody .cell", "#lines summary"},
	"topics":     {"#topics tbody a"},
	"topic":      {"#map tbody .cell", "#settings"},
	"partitions": {"#map tbody .cell"},
	"partition":  {"#map tbody .cell", "table.strip tbody .cell", "table.list tbody td", "#data", "#record-table th .cell"},
	"groups":     {"#no-rows"},
	"timeline":   {"#lines summary, .steps dd"},
	"znodes":     {"#tree [aria-current]", "#payload, #no-node"},
	"actions":    {"main form button, #failure"},
	"stories":    {"#stories button"},
	"help":       {"#isr"},
}

func TestEveryLinkWorksWithoutScripts(t *testing.T) {
	t.Parallel()
	const most = 300 // pages; more would be links without an end
	dev := startDev(t, "--topic", "orders:2:3")
	dev.fault("kill", 3)
	p := openUnscripted(t, dev.host, "/")
	p.reloadsUntil("/", "#map .cell.down")
	p.screenshot("cluster")
	queue, queued, kinds := []string{p.origin + "/"}, map[string]bool{p.origin + "/": true}, map[string]bool{}
	for ; len(queue) > 0; queue = queue[1:] {
		kind, links := checkUnscripted(p, queue[0])
		kinds[kind] = true
		for _, link := range links {
			if link, _, _ = strings.Cut(link, "#"); !queued[link] {
				queue, queued[link] = append(queue, link), true
			}
		}
		if len(queued) > most {
			t.Fatalf("more than %d pages, such as %s", most, queue[len(queue)-1])
		}
	}
	if len(kinds) != len(contents) {
		t.Errorf("the links led only to %v", kinds)
	}
	t.Logf("%d pages", len(queued))
}

// checkUnscripted visits a page, and returns its kind and its links. Those to the steps of a replay have their own test.
func checkUnscripted(p *tab, address string) (kind string, links []string) {
	p.t.Helper()
	at, err := url.Parse(address)
	if err != nil || !strings.HasPrefix(address, p.origin+"/") {
		p.t.Fatalf("a link leads away: %s", address)
	}
	kind, _, _ = strings.Cut(at.Path[1:], "/")
	status := must(p, chromedp.NavigateResponse(address)).Status
	if status == http.StatusUnprocessableEntity && at.Path == "/actions/delete-znode" {
		p.watch.excuse(address) // a znode that Kafka needs is not deleted, and the page says why
	} else if status != http.StatusOK {
		p.t.Errorf("%s: status %d: %s", address, status, p.text("main"))
	}
	page := eval[struct{ Missing, Twice, Links []string }](p, `({
		Missing: %s.filter((selector) => ![...document.querySelectorAll(selector)].some((e) => e.checkVisibility())),
		Twice: [...document.querySelectorAll("[id]")].filter((e) => e !== document.getElementById(e.id)).map((e) => e.id),
		Links: [...document.links].filter((a) => !a.matches("#replay :is(.modes, .controls, .marks, #replay-steps) a")).map((a) => a.href)})`, append([]string{"h1"}, contents[kind]...))
	if len(page.Missing)+len(page.Twice) > 0 {
		p.t.Errorf("%s lacks %q, and has the ids %q twice", address, page.Missing, page.Twice)
	}
	return kind, page.Links
}

func TestFormsWorkWithoutScripts(t *testing.T) {
	t.Parallel()
	p := openUnscripted(t, startDev(t, "--topic", "orders:3:2").host, "/stories")
	p.click("#stories button")
	p.untilText("#guide", "step 1 of")
	p.reloadsUntil("/stories", "#sight.good")
	p.click("#next")
	p.untilText("#guide", "step 2 of")
	p.screenshot("story")
	p.click("#leave")
	p.until(`document.getElementById("stories")`)

	p.visit("/")
	p.click(`[aria-label="Kill broker 2"]`)
	p.click("#confirm")
	p.untilText("#done", "killed")
	p.reloadsUntil("/", "#broker-2 .down")

	p.visit("/partitions")
	p.fill("#filter", "ders-1")
	p.click("#map-filter button")
	p.sees("the one that matches", func(s screen) bool { return len(s.Rows) == 1 && s.Rows[0].Name == "orders-1" })
}
