package dashboard_test

import (
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/consumergroup"
	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestGroupsOfAnyName(t *testing.T) {
	t.Parallel()
	d := startDev(t, keepingRecords)
	d.want(http.StatusOK, "There are no groups", "GET /groups", "")
	d.want(http.StatusNotFound, "there is no group", "GET /group?name=missing", "")
	d.produce(d.client(), numbered(5)...)
	long := strings.Repeat("ä", 8_000) // franz-go allows about 16 KiB
	names := []string{"..", "a/b?c#d &", long + "1", long + "2"}
	for i, name := range names {
		c := d.client(kgo.ConsumerGroup(name), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit(), kgo.ClientID("reader"),
			kgo.RetryBackoffFn(func(int) time.Duration { return 10 * time.Millisecond }))
		must(t, c.CommitRecords(t.Context(), c.PollRecords(t.Context(), 1).Records()[0], &kgo.Record{Topic: "orders", Offset: int64(i)}))
	}
	list := d.page("/groups")
	links := list.one("#groups").all("a")
	if size := len(d.get("/groups")); len(links) != len(names) || size > 20_000 {
		t.Fatalf("the list has %d bytes: %s", size, list.one("#groups").cells())
	}
	for i, want := range []string{"1|5|4", "2|5|3", "3|5|2", "4|5|1"} {
		want = "orders-0|" + want + "|reader\norders-1|none|0|unknown|reader"
		await(t, want, func() bool { return strings.Join(d.page(links[i].attrs["href"]).one("#offsets").cells(), "\n") == want })
	}
	if got := strings.Join(d.page("/groups?filter=A/B").one("#groups").cells(), "\n"); !strings.HasPrefix(got, "a/b?c#d &|Stable|2|1|3, and unknown in 1 partition|") || strings.Contains(got, "\n") {
		t.Errorf("the filter leaves %s", got)
	}

	for id := range kafka.BrokerID(3) {
		d.fault("kill", id+1)
	}
	d.want(http.StatusOK, "Groups may be missing", "GET /groups", "")
	if page := d.page(links[0].attrs["href"]); page.one("#unavailable").text() == "" || !strings.Contains(page.one("#rebalances").text(), "with 1 member") {
		t.Errorf("without a coordinator the page says %s", page.one("#main").text())
	}
}

func TestGroupOfTheConsumerProtocol(t *testing.T) {
	t.Parallel()
	d := startDev(t, keepingRecords, func(o *cluster.ClusterOptions) {
		for i := range o.Brokers {
			o.Brokers[i].Settings = map[string]string{consumergroup.ProtocolsKey: consumergroup.BothProtocols}
		}
	})
	d.client(kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.ServerSideBalancer(), kgo.ClientID("reader"),
		kgo.RetryBackoffFn(func(int) time.Duration { return 10 * time.Millisecond }))
	await(t, "the group", func() bool { return strings.Contains(d.get("/groups"), "billing") })
	await(t, "the end of its rebalance", func() bool {
		text := d.get("/group?name=billing")
		return strings.Contains(text, "with 1 member") && !strings.Contains(text, "in progress")
	})
	page := d.page("/group?name=billing")
	for part, want := range map[string]string{"#facts": `Protocol consumer Assignor uniform Epoch \d`, "#members": `Epoch.*orders-0, orders-1`,
		"#rebalances": `of client "reader" joined.*Epoch \d.*with 1 member`} {
		if got := page.one(part).text(); !regexp.MustCompile("(?s)" + want).MatchString(got) {
			t.Errorf("%s says %q, want %s", part, got, want)
		}
	}
}
