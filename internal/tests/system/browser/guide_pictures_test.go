package browser

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// TestPictureOfAStory takes the picture of the story about batching, once the linger has released a batch.
func TestPictureOfAStory(t *testing.T) {
	t.Parallel()
	p := open(t, startDev(t).host, "/stories")
	p.click(`#stories button[value="batching"]`)
	const lastStep = 3
	for step := 1; step <= lastStep; step++ {
		p.untilText("#guide", fmt.Sprintf("step %d of", step))
		p.until(`document.querySelector("#sight.good")`)
		if step < lastStep {
			p.click("#next")
		}
	}
	p.pictureForGuide("docs/story.png", "#story", "#story")
}

// TestPictureOfALostRecord takes the picture of three replicas, after their leader died with two records that only it had.
func TestPictureOfALostRecord(t *testing.T) {
	t.Parallel()
	dev := startDev(t, "--lag-time", "10m")
	dev.createTopic("orders", "1:2:3")
	p := open(t, dev.host, "/partition/orders-0")
	order := func(n int) *kgo.Record { return kgo.StringRecord(fmt.Sprint("order ", n)) }
	dev.produce(dev.client(), order(0), order(1))
	p.seesCopies("1 committed committed committed")

	hasty := dev.client(kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite(), kgo.ClientID("checkout"))
	dev.fault("pause", 2)
	dev.fault("pause", 3)
	dev.produce(hasty, order(2), order(3))
	dev.fault("kill", 1)
	dev.fault("resume", 2)
	dev.fault("resume", 3)
	dev.produce(hasty, order(4))
	p.seesCopies("3 diverged - -", "2 - committed committed", "2 diverged - -")
	p.untilText(`[data-key="3-0"]`, "acknowledged, but lost")
	p.pictureForGuide("docs/records.png", "#records", "#records")
}
