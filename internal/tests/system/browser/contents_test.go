package browser

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// commit stores offsets of the group billing for the partitions of orders, from partition 0 on.
func (s *server) commit(c *kgo.Client, offsets ...int64) {
	s.t.Helper()
	topic := kmsg.OffsetCommitRequestTopic{Topic: "orders"}
	for i, offset := range offsets {
		topic.Partitions = append(topic.Partitions, kmsg.OffsetCommitRequestTopicPartition{Partition: int32(i), Offset: offset, LeaderEpoch: -1})
	}
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group, req.Topics = "billing", []kmsg.OffsetCommitRequestTopic{topic}
	failed := func(p kmsg.OffsetCommitResponseTopicPartition) bool { return p.ErrorCode != 0 }
	if !eventually(func() bool {
		resp, err := req.RequestWith(s.t.Context(), c)
		return err == nil && !slices.ContainsFunc(resp.Topics[0].Partitions, failed)
	}) {
		s.t.Fatal("the offsets were not committed")
	}
}

func TestLaggingPartitionsComeFirst(t *testing.T) {
	t.Parallel()
	dev := startDev(t, "--topic", "orders:600:1")
	client := dev.client()
	dev.produce(client, &kgo.Record{Partition: 599}, &kgo.Record{Partition: 599}, &kgo.Record{Partition: 550})
	offsets := make([]int64, 600)
	offsets[570] = 1000
	dev.commit(client, offsets...)
	p := open(t, dev.host, "/group?name=billing")
	rows := func(want ...string) {
		t.Helper()
		p.until(`[...document.querySelectorAll("#offsets tbody th")].map((e) => e.innerText + " ").join("").startsWith(%s)`, strings.Join(want, " ")+" ")
	}
	rows("orders-570", "orders-599", "orders-550", "orders-0", "orders-1")
	p.pictures("first", "h1")
	p.click("#offsets-pager [rel=next]")
	rows("orders-497")
	p.untilText("#offsets-pager", "501 to 600 of 600")
	p.screenshot("second")
	p.click("#offsets-pager [rel=prev]")
	rows("orders-570")
}

func TestGroupsSayWhatIsUnknown(t *testing.T) {
	t.Parallel()
	dev := startDev(t, "--topic", "orders:2:1")
	client := dev.client()
	dev.produce(client, orders(1, 5)...)
	dev.commit(client, 0, 1000)
	p := open(t, dev.host, "/groups")
	p.untilText("#groups", "5, and unknown in 1 partition (1 offset out of range)")
	p.screenshot("lag")
}

func TestUnreadGroupsAreNotCalledAbsent(t *testing.T) {
	t.Parallel()
	dev := startDev(t, "--topic", "orders:1:1")
	dev.commit(dev.client(), 0)
	for id := 1; id <= 3; id++ {
		dev.fault("kill", id)
	}
	p := open(t, dev.host, "/groups")
	p.untilText("#unread", "Groups may be missing")
	if text := p.text("main"); strings.Contains(text, "There are no groups") {
		t.Errorf("the page says: %s", text)
	}
}

func TestOffsetBoxNamesThePageThatIsShown(t *testing.T) {
	t.Parallel()
	dev := startDev(t, "--topic", "orders:1:1")
	dev.produce(dev.client(), orders(0, 29)...)
	p := open(t, dev.host, "/partition/orders-0")
	p.until(`document.getElementById("offset").placeholder === "newest"`)
	p.click("#records-pager [rel=next]")
	p.seesCopies("9 committed")
	if got := eval[string](p, `document.getElementById("offset").placeholder`); got != "9" {
		t.Errorf("the empty box says %q", got)
	}
}

func TestJoinersShapeARecordsText(t *testing.T) {
	t.Parallel()
	const joined = "👩\u200d💻 می\u200cخواهم"
	dev := startDev(t, "--topic", "orders:1:1")
	dev.produce(dev.client(), kgo.StringRecord(joined+" ad\u200dmin \u202eabc"))
	p := open(t, dev.host, "/partition/orders-0#records")
	p.untilText(".value-part", "abc")
	if got, want := p.text(".value-part code"), joined+` ad\u200dmin \u202eabc`; got != want {
		t.Errorf("the value is shown as %q, want %q", got, want)
	}
}

func TestRecordsOwnViewShowsItsHeaders(t *testing.T) {
	t.Parallel()
	dev := startDev(t, "--topic", "orders:1:1")
	record := kgo.StringRecord("tea")
	for i := range 100 {
		record.Headers = append(record.Headers, kgo.RecordHeader{Key: fmt.Sprint("h", i), Value: []byte("v")})
	}
	dev.produce(dev.client(), record)
	p := open(t, dev.host, "/partition/orders-0")
	p.untilText("#record-table", "more headers are left out")
	if n, links := p.count(".header-part"), p.count("#record-table a.note"); n != 20 || links != 1 {
		t.Errorf("the list has %d headers, and %d links to more", n, links)
	}
	p.visit("/partition/orders-0?offset=0#records")
	p.untilText(".chosen", "tea")
	if n := p.count(".chosen .header-part"); n != 100 || strings.Contains(p.text(".chosen"), "left out") {
		t.Errorf("the record's own view has %d headers", n)
	}
}
