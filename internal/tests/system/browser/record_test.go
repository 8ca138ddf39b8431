package browser

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/chromedp/chromedp/kb"
)

// recordStory returns the record of a dev cluster, and the roles in orders-0 that its live page showed.
func recordStory(t *testing.T) (file string, story []string) {
	file = filepath.Join(t.TempDir(), "events.jsonl")
	dev := startDev(t, "--event-log", file)
	dev.createTopic("orders", "2:3:1")
	p := open(t, dev.host, "/")
	for _, step := range []struct {
		op     string
		broker int
		roles  string
	}{{"", 0, "isr leader isr"}, {"kill", 3, "isr leader down"}, {"restart", 3, "isr leader isr"}, {"kill", 2, "isr down leader"}} {
		if step.op != "" {
			dev.fault(step.op, step.broker)
		}
		p.seesRoles("orders-0", step.roles)
		story = append(story, step.roles)
	}
	p.watch.excuse("net::ERR_")
	dev.stop()
	return file, story
}

func TestSliderShowsThePast(t *testing.T) {
	t.Parallel()
	file, story := recordStory(t)
	p := open(t, startDashboard(t, "--event-log", file).host, "/")
	steps := eval[int](p, `Number(document.getElementById("step").max)`)
	rolesAt := func(step int) string {
		p.untilText("#slider output", fmt.Sprintf("Step %d of %d", step, steps))
		p.until(`document.getElementById("step").value === %s`, fmt.Sprint(step))
		return p.sees("a page", func(screen) bool { return true }).row("orders-0").roles(1, 2, 3)
	}
	documents := p.watch.documents()

	shown := make([]string, steps)
	for step := steps; step > 0; step-- {
		if shown[step-1] = rolesAt(step); step > 1 {
			p.click("#previous")
		}
	}
	rest := story
	for _, roles := range shown {
		if len(rest) > 0 && roles == rest[0] {
			rest = rest[1:]
		}
	}
	if len(rest) > 0 || shown[0] != "- - -" {
		t.Fatalf("the steps show %q; want an empty map, and then among them %q", shown, story)
	}

	p.click("#next")
	rolesAt(2)
	eval[any](p, `document.getElementById("step").focus()`)
	for step := 3; step <= steps; step++ {
		p.press(kb.ArrowRight)
		if roles := rolesAt(step); roles != shown[step-1] {
			t.Errorf("step %d shows %q by the slider and %q by the button", step, roles, shown[step-1])
		}
		if step == slices.Index(shown, story[1])+1 {
			p.screenshot("middle")
		}
	}
	p.press(kb.Home)
	if roles := rolesAt(1); roles != shown[0] || p.watch.documents() != documents {
		t.Errorf("the first step shows %q, or the page was reloaded", roles)
	}
}
