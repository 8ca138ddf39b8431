package browser

import (
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// writerOf returns a client that writes to orders.
func writerOf(t *testing.T, dev *server) *kgo.Client {
	t.Helper()
	c, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(dev.brokers, ",")...), kgo.DefaultProduceTopic("orders"),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.DisableIdempotentWrite())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// reviewWrite fills in the form "Write a znode" of Actions, and opens its preview.
func (p *tab) reviewWrite(path, data, version string) {
	p.t.Helper()
	p.visit("/actions")
	p.untilText("button#pause", "Live")
	p.fill("#action-write-znode [name=path]", path)
	p.fill("#action-write-znode [name=data]", data)
	p.fill("#action-write-znode [name=version]", version)
	p.click("#action-write-znode button")
	p.untilText("dialog .write", path)
}

func TestSettingWrittenThroughActionsComesIntoForce(t *testing.T) {
	t.Parallel()
	const notification = `{"version":2,"entity_path":"topics/orders"}`
	dev := startDev(t, "--topic", "orders:1:1")
	p := newTab(t, dev.host)
	p.resize(1280, 800)
	p.reviewWrite("/config/topics/orders", `{"version":1,"config":{"max.message.bytes":"100"}}`, "0")
	p.untilText("dialog", notification)
	p.screenshot("setting")
	p.confirm()
	p.untilText("#toast", "not in force")

	p.reviewWrite("/config/changes/config_change_", notification, "")
	p.untilText("dialog .command", "--sequential")
	p.confirm()
	client := writerOf(t, dev)
	if !eventually(func() bool {
		err := client.ProduceSync(t.Context(), kgo.StringRecord(strings.Repeat("x", 200))).FirstErr()
		return errors.Is(err, kerr.MessageTooLarge)
	}) {
		t.Error("the broker still takes large records")
	}
}

func TestOffsetBeyondTheLogIsOutOfRange(t *testing.T) {
	t.Parallel()
	dev := startDev(t, "--topic", "orders:1:1")
	client := writerOf(t, dev)
	if err := client.ProduceSync(t.Context(), kgo.StringRecord("only")).FirstErr(); err != nil {
		t.Fatal(err)
	}
	commit := func(offset int64) {
		req := kmsg.NewPtrOffsetCommitRequest()
		req.Group = "billing"
		req.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: "orders", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: offset, LeaderEpoch: -1}}}}
		if !eventually(func() bool {
			resp, err := req.RequestWith(t.Context(), client)
			return err == nil && resp.Topics[0].Partitions[0].ErrorCode == 0
		}) {
			t.Fatalf("offset %d was not committed", offset)
		}
	}
	commit(1000)
	p := open(t, dev.host, "/groups")
	p.resize(1280, 800)
	p.untilText("#groups", "1 offset out of range")
	p.visit("/group?name=billing")
	p.untilText("#offsets", "out of range")
	p.screenshot("beyond")
	commit(1)
	p.untilText("#facts", "Lag 0")
	if text := p.text("main"); strings.Contains(text, "out of range") {
		t.Errorf("at the end of the log, the page says %s", text)
	}
}

func TestZnodesPageShowsTheControllersRefusal(t *testing.T) {
	t.Parallel()
	dev := startDev(t, "--topic", "orders:1:1")
	p := open(t, dev.host, "/znodes/admin/reassign_partitions")
	p.resize(1280, 800)
	p.untilText("button#pause", "Live")
	p.fill("#create textarea", `{"version":1,"partitions":[{"topic":"odrers","partition":0,"replicas":[2,3]}]}`)
	p.click("#create button")
	p.confirm()
	p.untilText("#refused", "the nearest topic is orders")
	p.screenshot("refused")
	p.visit("/znodes/admin/preferred_replica_election")
	if text := p.text("#refused"); text != "" {
		t.Errorf("another znode's page says %s", text)
	}
}
