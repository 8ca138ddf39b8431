package browser

import (
	"fmt"
	"strings"
	"testing"
)

// advance plays a story on from its first step to the end of a later one, counted from 1.
func (p *tab) advance(to int) {
	p.t.Helper()
	for step := 2; step <= to; step++ {
		p.click("#next")
		p.untilText("#guide .crumbs", fmt.Sprintf("step %d of", step))
		p.until(`document.querySelector("#sight.good")`)
	}
}

func TestStoryEndsWhenItsDeadBrokerIsStarted(t *testing.T) {
	t.Parallel()
	dev := startDev(t)
	p := open(t, dev.host, "/stories")
	p.beginStory("deletion")
	p.advance(2)
	dev.fault("start", 3) // broker 1 is the controller, so the story's brokers are 2, 3 and 1
	p.click("#next")
	p.untilText("#sight.bad", "Broker 3 was started from outside the story")
	if text := p.text("#guide"); strings.Contains(text, "marked for deletion") || strings.Contains(text, "cannot answer") {
		t.Errorf("the story still says: %s", text)
	}
	p.screenshot("failed")
	p.click("#again")
	p.untilText("#sight.good", "leads story-delete-0")
}

func TestStoryEndsWhenItsProducerIsStopped(t *testing.T) {
	t.Parallel()
	p := open(t, startDev(t).host, "/stories")
	p.beginStory("leader-dies")
	p.advance(2)
	p.visit("/actions")
	p.untilText("button#pause", "Live")
	p.click(".load a")
	p.confirm()
	p.until(`!document.querySelector(".load")`)
	p.visit("/stories")
	p.click("#next")
	p.untilText("#sight.bad", "producer was stopped")
	p.untilText("#again", "Begin again")
}

func TestStoryIsSummedUpOnceItsTopicIsGone(t *testing.T) {
	t.Parallel()
	dev := startDev(t)
	p := open(t, dev.host, "/stories")
	p.beginStory("leader-dies")
	p.advance(4)
	dev.fault("kill", 3)
	p.click("#next")
	p.untilText("#sight", "goes when broker 3 is started")
	dev.fault("start", 3)
	p.untilText("#ended", "A leader dies, in short")
}

func TestTwoBrokersOfferNoStory(t *testing.T) {
	t.Parallel()
	p := open(t, startDev(t, "--brokers", "2").host, "/stories")
	if n := p.count("#stories button"); n > 0 {
		t.Fatalf("%d stories offer Begin", n)
	}
	p.untilText("#unavailable-deletion", "--brokers 3")
}

func TestActionsShowTheControllersRefusal(t *testing.T) {
	t.Parallel()
	p := newTab(t, startDev(t, "--topic", "orders:1:1").host)
	p.resize(1280, 800)
	p.reviewWrite("/admin/reassign_partitions", `{"version":1,"partitions":[{"topic":"orders","partition":7,"replicas":[2,3]}]}`, "")
	p.confirm()
	p.untilText("#refused", "orders-7")
	p.until(`((box) => box.top >= 0 && box.bottom <= innerHeight)(document.querySelector("#refused li").getBoundingClientRect())`)
}
