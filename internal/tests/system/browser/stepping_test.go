package browser

import (
	_ "embed"
	"slices"
	"strings"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// The window of a small phone, without the browser's own bars.
const phoneWidth, phoneHeight = 390, 664

// moveOrders replaces broker 1, the leader of orders-0, by broker 3.
const moveOrders = `{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[3,2]}]}`

//go:embed testdata/picture.js
var pictureScript string

// picture is one step of the replay.
type picture struct {
	Number      int
	Last        bool
	Says, Event string
	// Lit has entries such as "/brokers/ids watcher fired", "NewReplica -> OnlineReplica" and "broker 2 LeaderAndIsr",
	// and the controller's heading.
	Lit  []string
	HTML string
}

func (p *tab) picture() picture {
	p.t.Helper()
	return must(p, chromedp.Evaluate[picture](pictureScript))
}

// untilStep waits until the replay has a step with a phrase.
func (p *tab) untilStep(phrase string) {
	p.t.Helper()
	p.until(`document.getElementById("replay-steps")?.textContent.includes(%s)`, phrase)
}

// startReplay leaves the present by an arrow key, unless the page shows a replay already.
func (p *tab) startReplay() {
	p.t.Helper()
	if p.count("#replay.past") == 0 {
		p.until(`document.querySelector("#replay-start[href]")`)
		p.press(kb.ArrowRight)
		p.until(`document.querySelector("#replay.past")`)
	}
}

// step presses an arrow key, and returns the picture that it leads to.
func (p *tab) step(key string) picture {
	p.t.Helper()
	want := p.picture().Number + map[string]int{kb.ArrowLeft: -1, kb.ArrowRight: 1}[key]
	p.press(key)
	p.until(`document.getElementById("replay-number").textContent == %s`, want)
	return p.picture()
}

// stepTo goes on to the next step whose sentence has a phrase.
func (p *tab) stepTo(phrase string) picture {
	p.t.Helper()
	p.startReplay()
	now := p.picture()
	for ; !strings.Contains(now.Says, phrase); now = p.step(kb.ArrowRight) {
		if now.Last {
			p.t.Fatalf("no step says %q: %s", phrase, eval[string](p, `document.getElementById("replay-steps").textContent`))
		}
	}
	return now
}

// stepToEnd returns the pictures from the present one to the last.
func (p *tab) stepToEnd() []picture {
	p.t.Helper()
	p.startReplay()
	all := []picture{p.picture()}
	for !all[len(all)-1].Last {
		all = append(all, p.step(kb.ArrowRight))
	}
	return all
}

// seesLit steps on until each phrase has been part of something lit. At the last step it waits for more.
func (p *tab) seesLit(phrases ...string) {
	p.t.Helper()
	if len(phrases) == 0 {
		return
	}
	p.startReplay()
	if !eventually(func() bool {
		now, err := try(p, chromedp.Evaluate[picture](pictureScript))
		phrases = slices.DeleteFunc(phrases, func(phrase string) bool { return strings.Contains(strings.Join(now.Lit, "\n"), phrase) })
		if len(phrases) > 0 && err == nil && !now.Last {
			p.step(kb.ArrowRight)
		}
		return len(phrases) == 0
	}) {
		p.t.Fatalf("never lit: %q; the steps are: %s", phrases, eval[string](p, `document.getElementById("replay-steps")?.textContent ?? ""`))
	}
}
