package browser

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/accessibility"
	"github.com/chromedp/chromedp/kb"
)

// spoken is an element as a screen reader gets it.
type spoken struct{ role, name string }

// spoken returns the accessibility tree as a list.
func (p *tab) spoken() (all []spoken) {
	p.t.Helper()
	word := func(v *accessibility.Value) (text string) {
		if v != nil {
			_ = json.Unmarshal(v.Value, &text) // what is not a string counts as empty
		}
		return strings.Join(strings.Fields(text), " ")
	}
	for _, node := range call(p, accessibility.GetFullAXTree, accessibility.GetFullAXTreeParams{}).Nodes {
		if !node.Ignored {
			all = append(all, spoken{word(node.Role), word(node.Name)})
		}
	}
	return all
}

// hears waits for elements with these roles and parts of names, and checks that every control has a name.
func (p *tab) hears(wanted ...spoken) {
	p.t.Helper()
	var all, missing []spoken
	if !eventually(func() bool {
		all = p.spoken()
		missing = slices.DeleteFunc(slices.Clone(wanted), func(want spoken) bool {
			return slices.ContainsFunc(all, func(s spoken) bool {
				return s.role == want.role && strings.Contains(strings.ToLower(s.name), strings.ToLower(want.name))
			})
		})
		return len(missing) == 0
	}) {
		p.t.Fatalf("the accessibility tree lacks %q; it has %q", missing, all)
	}
	controls := []string{"link", "button", "textbox", "searchbox", "combobox", "spinbutton", "slider", "checkbox", "image", "table", "dialog"}
	for _, s := range all {
		if s.name == "" && slices.Contains(controls, s.role) {
			p.t.Errorf("%s: a %s has no name", eval[string](p, "location.pathname"), s.role)
		}
	}
}

// focusIsOn waits until an element has the focus, is in the window, and has a ring.
func (p *tab) focusIsOn(selector string) {
	p.t.Helper()
	p.until(`((e, box = e.getBoundingClientRect(), style = getComputedStyle(e)) => e.matches(%s) && e !== document.body &&
		box.bottom > 0 && box.top < innerHeight && box.right > 0 && box.left < innerWidth &&
		style.outlineStyle !== "none" && parseFloat(style.outlineWidth) > 0)(document.activeElement)`, selector)
}

// tabTo presses Tab until an element has the focus, which must be visible at every stop.
func (p *tab) tabTo(selector string) {
	p.t.Helper()
	for range 50 {
		p.press(kb.Tab)
		if p.focusIsOn("*"); eval[bool](p, `document.activeElement.matches(%s)`, selector) {
			return
		}
	}
	p.t.Fatalf("Tab does not lead to %s", selector)
}

// fits checks that the page as a whole does not scroll sideways.
func (p *tab) fits() {
	p.t.Helper()
	if over := eval[int](p, `document.documentElement.scrollWidth - document.documentElement.clientWidth`); over > 0 {
		p.t.Errorf("%s is %d px too wide", eval[string](p, "`${location.pathname} at ${innerWidth} px`"), over)
	}
}

func TestNarrowWindowAndKeyboardOnly(t *testing.T) {
	t.Parallel()
	p := newTab(t, startDev(t, "--topic", "orders:3:2").host)
	p.resize(400, 800)
	p.visit("/")
	before := p.seesWell(3)
	p.fits()
	p.hears(spoken{"main", ""}, spoken{"navigation", "Views"}, spoken{"heading", "led and in sync"}, spoken{"table", "Partition map"},
		spoken{"columnheader", "Broker 2"}, spoken{"rowheader", "orders-0"}, spoken{"cell", "leader"}, spoken{"cell", "in sync"},
		spoken{"link", "Kill broker 2"}, spoken{"button", "Live"})
	p.tabTo(`[aria-label="Kill broker 2"]`)
	p.screenshot("focus")
	p.press(kb.Enter)
	p.focusIsOn("dialog #confirm")
	p.until(`(([red, green]) => red > 2 * green)(getComputedStyle(document.getElementById("confirm")).backgroundColor.match(/\d+/g))`)
	p.hears(spoken{"dialog", "Kill broker 2"}, spoken{"button", "Kill broker 2"})
	p.fits()
	p.screenshot("dialog")
	p.press(kb.Enter)
	seesBroker2Dead(p, before)
	p.fits()
	p.hears(spoken{"heading", "2 is down"}, spoken{"columnheader", "down"}, spoken{"cell", "down"})
	p.focusIsOn(`[aria-label="Start broker 2"]`) // the reader has not lost their place
	p.tabTo("#lines summary")
	p.press(kb.Enter)
	p.untilText("#lines details[open] .steps", "/brokers/ids")
	p.fits()
}

func TestViewsFitEveryWindowInBothSchemes(t *testing.T) {
	t.Parallel()
	dev := startDev(t, "--topic", "orders:3:3")
	p := newTab(t, dev.host)
	p.startLoad("orders")
	dev.fault("kill", 2)
	p.sees("bars and a dead broker", func(s screen) bool { return len(s.Dead) == 1 && s.row("orders-0").Cells[1].End > 0 })
	p.click(".load a") // the bars stay, and the pages come to rest
	p.confirm()
	p.until(`!document.querySelector(".load")`)
	views := map[string]string{"cluster": "/", "topics": "/topics", "topic": "/topic/orders",
		"partitions": "/partitions", "partition": "/partition/orders-0", "timeline": "/timeline",
		"znode": "/znodes/brokers/topics/orders", "actions": "/actions", "stories": "/stories", "help": "/help"}
	for name, path := range views {
		p.visit(path)
		p.hears(spoken{"main", ""}, spoken{"heading", ""})
		for width, scheme := range map[int64]string{400: "light", 2560: "dark"} {
			p.resize(width, 1000)
			p.scheme(scheme)
			p.fits()
			p.until(`((light, style = getComputedStyle(document.body)) => {
				const bright = (colour) => colour.match(/\d+/g).slice(0, 3).reduce((sum, part) => sum + Number(part), 0) > 384;
				return bright(style.backgroundColor) === light && bright(style.color) !== light;
			})(%s)`, scheme == "light")
			if width == 400 || name == "cluster" || name == "partition" { // large pictures are slow to make
				p.screenshot(fmt.Sprint(name, "-", width))
			}
		}
	}
}

func TestKeys(t *testing.T) {
	t.Parallel()
	p := open(t, startDev(t, "--topic", "jpk:3:2", "--topic", "orders:1:2").host, "/partitions")
	p.untilText("button#pause", "Live")
	p.press("/")
	p.focusIsOn("#filter")
	p.press("jpk") // letters here, not keys
	p.sees("the filtered rows", func(s screen) bool { return len(s.Rows) == 3 })
	p.press(kb.Tab)
	p.focusIsOn(`select[name="condition"]`)
	p.press(kb.Escape + "j")
	p.until(`document.getElementById("filter").value === "jpk"`)
	for _, step := range []struct{ keys, partition string }{{"kkk", "jpk-0"}, {"j", "jpk-1"}, {"jj", "jpk-2"}, {"k", "jpk-1"}} {
		p.press(step.keys)
		p.focusIsOn(script("tr[data-key=%s] a", step.partition))
	}
	p.press("p")
	p.untilText("button#pause", "Paused")
	p.press("p")
	p.untilText("button#pause", "Live")
	p.press("?")
	p.untilText("dialog[open]", "High watermark")
	p.screenshot("help")
	p.press(kb.Escape)
	p.focusIsOn(`tr[data-key="jpk-1"] a`)
	p.press(kb.Enter)
	p.untilText("h1", "jpk-1")
}
