package browser

import (
	"strings"
	"testing"
)

// beginStory begins a story from the list, and waits for the end of its first step.
func (p *tab) beginStory(name string) {
	p.t.Helper()
	p.resize(1280, 800)
	p.click(script("#stories button[value=%s]", name))
	p.until(`document.querySelector("#sight.good")`)
}

func TestOutdatedTabDoesNotSteerAnotherStory(t *testing.T) {
	t.Parallel()
	for _, button := range []string{"next", "leave"} {
		t.Run(button, func(t *testing.T) {
			t.Parallel()
			dev := startDev(t)
			first := open(t, dev.host, "/stories")
			first.beginStory("lagging-follower")
			second := open(t, dev.host, "/stories")
			second.untilText("button#pause", "Live")
			second.click("button#pause")
			first.click("#leave")
			first.beginStory("deletion") // its second step kills a broker

			second.click("#" + button)
			second.until(`!document.getElementById("guide")?.innerText.includes("A follower falls behind")`)
			second.until(`document.querySelector("h1")`)
			if got := second.text("h1"); got != "This story has ended" {
				t.Errorf("the outdated tab says %q", got)
			}
			first.visit("/stories")
			if got := first.text("#guide .crumbs"); !strings.Contains(got, "dead broker · step 1 of") {
				t.Errorf("the other story is at %q", got)
			}
		})
	}
}

func TestStoryGoesOnAfterItsBrokerWasKilled(t *testing.T) {
	t.Parallel()
	dev := startDev(t)
	p := open(t, dev.host, "/stories")
	p.beginStory("deletion")
	dev.fault("kill", 2)
	p.click("#next")
	p.untilText("#sight.bad", "Broker 2 was stopped from outside the story")
	p.screenshot("failed")
	p.click("#again")
	p.untilText("#prepared", "started broker 2")
	p.until(`document.querySelector("#sight.good")`)

	dev.fault("kill", 2)
	p.click("#leave")
	p.untilText("h1", "You have left the story")
	p.untilText("#note", "when broker 2 is started")
	p.screenshot("left")
	p.click("#sheet a")
	p.until(`document.getElementById("stories")`)
}
