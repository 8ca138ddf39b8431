package browser

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"

	"github.com/zkcontroller/zkcontroller/internal/tests/manual"
)

const devGuide = "docs/dev.md"

// walk is a reader of the guide to dev, with two terminals and a browser.
type walk struct {
	*tab
	terminals *manual.Reader
	unread    string // the rest of the page
}

// readTo returns the page's text up to the end of a phrase. So the test fails if the page no longer has a step, or has
// moved it.
func (w *walk) readTo(phrase string) string {
	w.t.Helper()
	before, after, found := strings.Cut(w.unread, phrase)
	if !found {
		w.t.Fatalf("%s lacks %q after the steps so far", devGuide, phrase)
	}
	w.unread = after
	return before + phrase
}

// goTo opens the page that a phrase of the guide names in bold.
func (w *walk) goTo(phrase string) {
	w.t.Helper()
	w.readTo(phrase)
	name := strings.Split(phrase, "**")[1]
	w.click(script("#views a[href=%s]", "/"+strings.ToLower(name)))
	w.untilText("#views [aria-current]", name)
}

// printedEvent matches an event of a text block: its cause, its result, and the last partition below it.
var printedEvent = regexp.MustCompile(`(?m)^[\d:]{8}  (.*) → (.*)(?:\n +\.\.\.)?\n +(\S+): (.*)`)

// seesPrinted waits until the page lists each event that a part of the guide prints.
func (w *walk) seesPrinted(text string) {
	w.t.Helper()
	events := printedEvent.FindAllStringSubmatch(text, -1)
	if len(events) == 0 {
		w.t.Fatalf("this part of %s prints no event:\n%s", devGuide, text)
	}
	for _, e := range events {
		line := fmt.Sprintf("%s → %s ... %s %s", e[1], e[2], e[3], e[4])
		pattern := strings.ReplaceAll(regexp.QuoteMeta(line), `\.\.\.`, ".*")
		pattern = regexp.MustCompile(` ?\.\* ?`).ReplaceAllString(pattern, ".*")
		w.until(`[...document.querySelectorAll("#lines summary")].some((e) => new RegExp(%s, "is").test(e.innerText))`, pattern)
	}
}

// The sections from "Run a test suite" on start clusters of their own, or are for look-up.
func TestGuideToDevInABrowser(t *testing.T) {
	t.Parallel()
	findBrowser(t)
	w := &walk{terminals: manual.NewReader(t, program)}
	// The controller's periodic election comes after five seconds. A person is past it, but it would hit any step here.
	page := strings.Replace(manual.Read(t, devGuide), " --open", " --open --set auto.leader.rebalance.enable=false", 1)
	w.unread = w.terminals.StartDev(program, page)
	w.tab = newTab(t, w.terminals.Dashboard)
	w.resize(laptopWidth, laptopHeight)
	w.visit("/")
	w.seesWell(3)

	w.createAndReassign()
	w.replayAndKill()
	w.pauseAFollower()
	w.goTo("The page **Actions**")
	w.untilText("#action-crash", "Crash")
	w.goTo("The page **Stories**")
	w.untilText("#stories", "A partition is reassigned")
	w.readTo("A partition's page shows its newest records")
	w.visit("/partition/payments-0")
	w.until(`document.querySelectorAll("#record-table tbody tr:first-child .replica").length === 2`)
	w.goTo("**Groups** shows")
	w.untilText("#no-rows", "There are no groups")

	w.readTo("To link to a partition")
	for _, link := range regexp.MustCompile("`(/[^`]+)`").FindAllStringSubmatch(w.readTo("Times are"), -1) {
		w.visit(strings.NewReplacer("=N", "=0", "/42", "/1").Replace(link[1]))
	}
}

func (w *walk) createAndReassign() {
	w.terminals.Follow(devGuide, w.readTo("Reassign the partition"))
	w.seesRoles("payments-0", "leader isr -")
	w.draws(".now", "payments-0")

	reassignment := w.readTo("## Watch the controller work")
	w.terminals.Follow(devGuide, reassignment)
	w.seesPrinted(reassignment)
	w.seesRoles("payments-0", "- isr leader")
	w.draws(".now", "payments-0")
	w.screenshot("reassigned")
}

func (w *walk) replayAndKill() {
	w.readTo("**Follow**")
	w.untilText("#replay-follow", "Follow")
	w.readTo("**Replay** or the arrow keys")
	w.click("#replay-start")
	w.untilText(".past #says", "/admin/reassign_partitions")
	w.stepTo("broker 3 is elected")
	w.press(kb.Escape)
	w.draws(".now", "payments-0")
	w.readTo("`?` explains the terms and keys")
	w.press("?")
	w.untilText("dialog h1", "Terms and keys")
	w.press(kb.Escape)

	w.readTo("click **Kill** on broker 3, the new leader")
	w.untilText("#broker-3 .cell", "leader")
	w.prefers("light", "no-preference") // as most readers have it, so the replay plays by itself
	w.act("Kill broker 3")
	w.readTo("broker 3 killed\n```") // of the command that does the same
	failover := w.readTo("at the start it is broker 1")
	w.terminals.Follow(devGuide, failover)
	w.seesPrinted(failover)
	w.untilText(".past #says", "The watcher on /brokers/ids fires")
	if got := w.text("#replay .zk h4"); got != "Znodes of payments-0" {
		w.t.Fatalf("after Kill, the replay has the %s", got)
	}
	w.scheme("light")
	w.stepTo("broker 2 is elected")
	w.screenshot("killed")
	w.press(kb.Escape)
	w.draws(".now", "payments-0")
	w.untilText("#broker-2 .cell", "leader")
	w.untilText("#broker-1 h3", "controller")
}

func (w *walk) pauseAFollower() {
	w.readTo("**Start** brings the broker back")
	w.act("Start broker 3")
	w.seesWell(4)
	w.draws(".now", "payments-0")

	w.readTo("click **Write records**")
	w.click("#invitation button")
	w.untilText("#load-payments", "A producer writes")
	w.readTo("**Pause** on a follower")
	w.act("Pause broker 3")

	w.readTo("The producer's writes wait")
	w.untilText("#health", "Writes to 1 partition wait for broker 3") // it begins the headline only until the ISR shrinks
	w.screenshot("paused")
	w.readTo("removes that follower from the ISR")
	w.seesRoles("payments-0", "- leader out")
	const acknowledged = `Number(document.getElementById("load-payments").innerText.match(/(\d+) acknowledged/)[1])`
	w.until(acknowledged+` > %s`, eval[int](w.tab, acknowledged))
	w.draws(".now", "payments-0")
}
