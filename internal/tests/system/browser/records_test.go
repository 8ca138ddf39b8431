package browser

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// client writes to partition 0 of orders, unless a record says otherwise.
func (s *server) client(more ...kgo.Opt) *kgo.Client {
	s.t.Helper()
	c, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(strings.Split(s.brokers, ",")...), kgo.DefaultProduceTopic("orders"),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(50 * time.Millisecond)}, more...)...)
	s.check(err)
	s.t.Cleanup(c.Close)
	return c
}

func (s *server) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *server) produce(c *kgo.Client, records ...*kgo.Record) {
	s.t.Helper()
	s.check(c.ProduceSync(s.t.Context(), records...).FirstErr())
}

func orders(from, to int) (records []*kgo.Record) {
	for n := from; n <= to; n++ {
		records = append(records, kgo.KeyStringRecord(fmt.Sprint("customer-", n%7), fmt.Sprintf(`{"order":%d,"items":["tea","milk"]}`, n)))
	}
	return records
}

// seesCopies waits until the table of records begins with these rows. A row is its offset and the state of each
// replica's copy, such as "4 committed - diverged".
func (p *tab) seesCopies(rows ...string) {
	p.t.Helper()
	p.until(`[...document.querySelectorAll("#record-table tbody tr")].map((row) => [row.querySelector("th").innerText,
		...[...row.querySelectorAll(".replica")].map((cell) => cell.querySelector(".copy")?.classList[1] ?? "-")].join(" ") + ";").join("").startsWith(%s)`,
		strings.Join(rows, ";")+";")
}

// pictures keeps a part of the page in both schemes and on a phone.
func (p *tab) pictures(name, selector string) {
	p.t.Helper()
	for _, window := range []struct {
		width  int64
		scheme string
	}{{400, "light"}, {1200, "dark"}, {1200, "light"}} {
		p.resize(window.width, 800)
		p.scheme(window.scheme)
		p.fits()
		p.until(`(document.querySelector(%s).scrollIntoView(), true)`, selector)
		p.screenshot(fmt.Sprint(name, "-", window.width, "-", window.scheme))
	}
}

func TestRecordsShowLagAndDivergence(t *testing.T) {
	t.Parallel()
	dev := startDev(t, "--lag-time", "10m")
	dev.createTopic("orders", "1:2:3")
	p := open(t, dev.host, "/partition/orders-0")
	p.untilText("#record-table", "No records")
	dev.produce(dev.client(kgo.ProducerBatchCompression(kgo.GzipCompression())), orders(0, 29)...)
	p.seesCopies("29 committed committed committed")
	p.hears(spoken{"table", "Records of each replica"}, spoken{"columnheader", "Broker 2"}, spoken{"rowheader", "29"}, spoken{"image", "committed, leader epoch 0"})

	hasty := dev.client(kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite(), kgo.ClientID(hostileImage))
	dev.fault("pause", 3)
	dev.produce(hasty, orders(30, 30)...)
	p.seesCopies("30 pending pending -")
	dev.fault("pause", 2)
	dev.produce(hasty, orders(31, 32)...)
	p.seesCopies("32 pending - -", "31 pending - -", "30 pending pending -", "29 committed committed committed")
	p.untilText("#replica-3", "3 behind")
	p.untilText("#replica-1", "HW 30")
	p.pictures("lag", "#records")

	dev.fault("kill", 1)
	dev.fault("resume", 2)
	dev.fault("resume", 3)
	dev.produce(hasty, orders(33, 33)...)
	p.seesCopies("32 diverged - -", "31 - committed committed", "31 diverged - -", "30 pending committed committed")
	p.untilText("#replica-2", "e1 from 31")
	p.staysText("#lost", "offsets 31 to 32 with acks=1 from client “"+hostileImage)
	p.untilText(`[data-key="32-0"]`, "acknowledged, but lost")
	p.pictures("diverged", "#records")
	dev.fault("start", 1)
	p.seesCopies("31 committed committed committed")

	p.click("#records-pager [rel=next]")
	p.seesCopies("11 committed committed committed")
	p.until(`document.readyState === "complete"`) // until then the script is missing, and the link's fragment may take the focus
	p.fill("#offset", "5")
	p.seesCopies("5 committed committed committed")
	for format, text := range map[string]string{"json": `"order": 5,`, "hex": "7b 22 6f 72"} {
		p.until(`((menu) => (menu.value = %s, menu.dispatchEvent(new Event("input", { bubbles: true }))))(document.getElementById("as"))`, format)
		p.untilText(".chosen .value-part", text)
		p.screenshot(format)
	}
}

func TestRecordsStayTextAndShowTheirTransactions(t *testing.T) {
	t.Parallel()
	dev := startDev(t)
	dev.createTopic("orders", "1:2:3")
	p := open(t, dev.host, "/partition/orders-0") // the records arrive by the page's script
	dev.produce(dev.client(),
		&kgo.Record{Key: []byte(hostileName), Value: []byte(hostileScript), Headers: []kgo.RecordHeader{{Key: hostileImage, Value: []byte(hostileName)}}},
		&kgo.Record{Value: []byte(`{"a":"` + hostileImage + `"}`)}, kgo.StringRecord("left\u202eright"), kgo.SliceRecord([]byte{0, 0, 0, 0, 7, 0xff}),
		kgo.StringRecord(strings.Repeat("a long value ", 50_000)), &kgo.Record{Key: []byte("deleted")})
	writer := dev.client(kgo.TransactionalID("checkout"), kgo.TransactionTimeout(10*time.Minute))
	for n, end := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort} {
		dev.check(writer.BeginTransaction())
		dev.produce(writer, orders(n, n)...)
		dev.check(writer.EndTransaction(t.Context(), end))
	}
	dev.check(writer.BeginTransaction())
	dev.produce(writer, orders(2, 2)...)
	for _, address := range []string{"", "?as=text", "?as=json", "?offset=10"} {
		if address != "" {
			p.visit("/partition/orders-0" + address)
		}
		p.staysText(".key-part", hostileName)
		p.staysText(".value-part", hostileScript)
		p.staysText(".value-part", hostileImage)
		p.staysText(".header-part > code", hostileImage)
		p.staysText(".header-part > span", hostileName)
	}
	p.visit("/partition/orders-0")
	for offset, text := range map[int]string{2: `left\u202eright`, 3: "00 00 00 00 07 ff\nbinary, in hex", 4: "cut to 400 of 650000 bytes", 5: "null",
		7: "commit marker", 8: "aborted", 9: "abort marker", 10: "open transaction"} {
		p.untilText(fmt.Sprintf(`#record-table [data-key="%d-0"]`, offset), text)
	}
	if n := p.count("#record-table .tag:is(.bad, .warn)"); n != 2 {
		t.Errorf("%d records are marked as open or aborted", n)
	}
	p.pictures("records", "#records")
}

func TestGroupsShowMembersLagAndRebalances(t *testing.T) {
	t.Parallel()
	dev := startDev(t, "--set", "group.initial.rebalance.delay.ms=0")
	dev.createTopic("orders", "1:2,2:3")
	p := open(t, dev.host, "/")
	p.click(`#views a[href="/groups"]`)
	p.untilText("#no-rows", "There are no groups")
	producer := dev.client()
	dev.produce(producer, append(orders(0, 9), &kgo.Record{Partition: 1})...)
	join := func(group, client string, more ...kgo.Opt) *kgo.Client {
		return dev.client(append(more, kgo.ConsumerGroup(group), kgo.ConsumeTopics("orders"), kgo.ClientID(client), kgo.DisableAutoCommit(),
			kgo.Balancers(kgo.RangeBalancer()), kgo.HeartbeatInterval(100*time.Millisecond))...)
	}
	join("billing", "billing-service")
	first := join(hostileName, hostileImage)
	first.PollRecords(t.Context(), 1)
	dev.check(first.CommitRecords(t.Context(), &kgo.Record{Topic: "orders", Offset: 3}, &kgo.Record{Topic: "orders", Partition: 1}))
	p.staysText("#groups th", hostileName)
	p.untilText(`#groups [data-label="Lag"]`, "6")
	p.untilText("#groups tbody tr:last-child", "Stable")
	p.pictures("list", "h1")

	p.click("#groups a")
	p.staysText("h1", hostileName)
	p.staysText("#members", hostileImage)
	p.untilText("#members", "orders-0, orders-1")
	dev.produce(producer, orders(10, 11)...)
	p.untilText(`#offsets [data-key="orders-0"]`, "4\t12\t8")
	second := join(hostileName, hostileScript)
	p.staysText("#members", hostileScript)
	p.staysText("#offsets", hostileScript)
	p.staysText("#rebalances", "Member "+hostileScript)
	p.untilText("#rebalances", "with 2 members")
	p.pictures("group", "h1")
	second.Close()
	p.untilText("#rebalances tbody tr:first-child", " left; client's reason")
	p.untilText("#rebalances tbody tr:first-child", "with 1 member")

	p.click(`#offsets [data-label="Committed offset"] a`)
	p.untilText(".chosen", `"order":4`)
}
