package replay_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/dashboard/history"
	"github.com/zkcontroller/zkcontroller/internal/dashboard/replay"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// What the first page says of a request, without a click.

var answeringProfiles = []string{"0.10.2", "2.6", "3.9"}

// znodeWrite returns a move for doEach.
func znodeWrite(path, data string) string { return path + " " + data }

func topicWrite(topic, partitions string) string {
	return znodeWrite("/brokers/topics/"+topic, `{"version":1,"partitions":{`+partitions+`}}`)
}

// reassignmentWrite gives partition 2 of each topic the same replicas. That of orders is on [1,2].
func reassignmentWrite(replicas string, topics ...string) string {
	var entries []string
	for _, topic := range topics {
		entries = append(entries, fmt.Sprintf(`{"topic":%q,"partition":2,"replicas":%s}`, topic, replicas))
	}
	return znodeWrite("/admin/reassign_partitions", `{"version":1,"partitions":[`+strings.Join(entries, ",")+`]}`)
}

func electionWrite(topic string) string {
	return znodeWrite("/admin/preferred_replica_election", fmt.Sprintf(`{"version":1,"partitions":[{"topic":%q,"partition":0}]}`, topic))
}

func deletionWrite(topic string) string { return znodeWrite("/admin/delete_topics/"+topic, "") }

// doEach gives every move a second to take effect.
func (p *player) doEach(moves ...string) {
	for _, move := range moves {
		if path, data, _ := strings.Cut(move, " "); strings.HasPrefix(path, "/") {
			p.writeUnchecked(path, data)
		} else {
			p.do(move)
		}
		p.do("wait 1s")
	}
}

// writeUnchecked creates or sets a znode as zkCli does. The page's own action would catch some typos.
func (p *player) writeUnchecked(path, data string) {
	session := must(zkstore.Dial(p.Context(), zkstore.Options{Servers: []string{"127.0.0.1:2181"}, Dialer: p.server.Dial}, func(zkpaths.Notice) {}))
	defer func() { _ = session.Close(p.Context()) }()
	w := zkpaths.Write{Op: zkpaths.Create, Path: path, Data: []byte(data), Version: zkpaths.AnyVersion}
	if _, exists := p.look().znodes[path]; exists {
		w.Op = zkpaths.Set
	}
	must(session.Write(p.Context(), zkpaths.Unfenced, []zkpaths.Write{w}))
}

// wantNews checks the line of the last change, and its color unless tone is "".
func (p *player) wantNews(tone, phrase string) {
	p.Helper()
	page := p.page()
	news, color := page.part(`<p id="news"[^>]*>(.*?)</p>`).text(), page.part(`id="news" data-tone="(\w+)"`).text()
	wrongColor := tone != "" && color != tone
	if !strings.Contains(news, phrase) || wrongColor {
		p.Errorf("the news is %q (%s), want %q (%s)", news, color, phrase, tone)
	}
}

func TestDrawingAnswersEachRequest(t *testing.T) {
	const orders = `"0":[2,3],"1":[3,1],"2":[1,2]`
	for _, c := range []struct {
		name       string
		moves      []string
		tone, says string
	}{
		{"topic", []string{topicWrite("pay", `"0":[1,2]`)}, "good", "1 partition got its first leader"},
		{"topic that is not JSON", []string{topicWrite("pay", `"0":[1,2`)}, "bad", "/brokers/topics/pay ignored: it is not JSON"},
		{"topic on an unknown broker", []string{topicWrite("pay", `"0":[7]`)}, "warn", "creation of pay-0 waits: broker 7 is not registered"},
		// At 3.9 these two also drop the topic's id, which is refused.
		{"partition", []string{topicWrite("orders", orders+`,"3":[1,2]`)}, "", "1 partition got its first leader"},
		{"partition on an unknown broker", []string{topicWrite("orders", orders+`,"3":[7]`)}, "", "creation of orders-3 waits: broker 7"},
		{"reassignment", []string{reassignmentWrite("[3,2]", "orders")}, "good", "1 reassignment is complete"},
		{"reassignment that keeps its leader", []string{reassignmentWrite("[1,3]", "orders")}, "good", "1 reassignment is complete"},
		{"reassignment of a partition that is not drawn", []string{"pause broker=3", reassignmentWrite("[1]", "orders")}, "good", "1 reassignment is complete"},
		{"reassignment to a dead broker", []string{"kill broker=3", reassignmentWrite("[1,3]", "orders")}, "warn", "reassignment of orders-2 waits: broker 3"},
		{"reassignment to a paused broker", []string{"pause broker=3", reassignmentWrite("[1,3]", "orders")}, "plain", "has started, and waits for broker 3 to catch up"},
		{"reassignment from a dead broker", []string{"pause broker=3", "kill broker=2", reassignmentWrite("[1,3]", "orders")}, "plain", "waits for broker 3 to catch up"},
		{"misspelled reassignment", []string{reassignmentWrite("[3,2]", "odrers")}, "bad", "reassignment of odrers-2 refused: there is no such partition"},
		{"partly misspelled reassignment", []string{reassignmentWrite("[3,2]", "odrers", "orders")}, "bad", "reassignment of odrers-2 refused"},
		{"election", []string{"kill broker=2", "start broker=2", electionWrite("orders")}, "plain", "An election was requested → 1 leader moved"},
		{"needless election", []string{electionWrite("orders")}, "plain", "already leads orders-0"},
		{"election of a dead broker", []string{"kill broker=2", electionWrite("orders")}, "bad", "refused: broker 2, the preferred replica, is unavailable or not in the ISR [3]"},
		{"misspelled election", []string{electionWrite("odrers")}, "bad", "election of odrers-0 refused: there is no such topic"},
		{"deletion", []string{deletionWrite("orders")}, "good", "deleted orders"},
		{"deletion with a dead broker", []string{"kill broker=3", deletionWrite("orders")}, "warn", "deletion of orders waits: broker 3"},
		{"deletion after the broker's return", []string{"kill broker=3", deletionWrite("orders"), "start broker=3"}, "good", "deleted orders"},
		{"misspelled deletion", []string{deletionWrite("odrers")}, "bad", "deletion of odrers refused: there is no such topic"},
	} {
		for _, profile := range answeringProfiles {
			t.Run(c.name+"/"+profile, func(t *testing.T) {
				play(t, profile, []string{"wait 6s"}, func(p *player) { // past the first automatic rebalance
					p.doEach(c.moves...)
					p.wantNews(c.tone, c.says)
					if raw := replay.RawText.FindString(p.page().part(`id="refused"(.*?)</section>`).text()); raw != "" {
						p.Errorf("the recent warnings have %q", raw)
					}
					if c.moves[0] != "pause broker=3" { // at 0.10 its lag time would run out, which is news
						p.do("wait 9s") // a leader's announcement is not
						p.wantNews(c.tone, c.says)
					}
				})
			})
		}
	}
}

func TestDeletionMarksNoArrowsOfAnotherTopic(t *testing.T) {
	const marked = `class="edge was" data-from="(\w+)"`
	play(t, "2.6", nil, func(p *player) {
		p.doEach(topicWrite("pay", `"0":[1,2]`))
		if p.page().part(marked) == "" {
			p.Error("the creation marks no arrow")
		}
		p.doEach(deletionWrite("pay"))
		if from := p.page().part(marked); from != "" {
			p.Errorf("the deletion marks an arrow from %s of %s", from, p.follows)
		}
	})
}

func TestBrokerIsNotBothOutOfSyncAndLastInSync(t *testing.T) {
	play(t, "2.6", []string{"kill broker=2", "wait 1s", "kill broker=3", "wait 1s"}, func(p *player) {
		if box := p.page().box(3).text(); !strings.Contains(box, "hosts 2, leads 0, 1 out of sync last in sync for 1 partition") {
			p.Errorf("the box says %q", box)
		}
	})
}

func TestOnlyACutLinkIsNotCalledIgnoring(t *testing.T) {
	for op, want := range map[string]string{"hang": "ignores the controller", "refuse": "ignores the controller", "cut": "cut off from the controller"} {
		play(t, "2.6", []string{"fault " + op + " 2", "wait 1s"}, func(p *player) {
			if box := p.page().box(2).text(); !strings.Contains(box, want) {
				p.Errorf("after %s the box says %q, want %q", op, box, want)
			}
		})
	}
}

// Beside real brokers, the timeline has only the controller's events.
func TestAnswerStaysWithoutTheLeadersLines(t *testing.T) {
	play(t, "2.6", []string{"wait 6s"}, func(p *player) {
		p.doEach(reassignmentWrite("[1,3]", "orders"), "wait 9s")
		all, _ := p.ring.After(0, 1000)
		ring := timeline.NewRing()
		for _, k := range all {
			e := k.Event()
			for c := range k.Changes(timeline.Scope{}) {
				e.Changes = append(e.Changes, history.NewChange(c).Change)
			}
			if e.Seq > 0 {
				ring.Add(e)
			}
		}
		past := replay.Past{}.Updated(ring, kafka.TopicPartition{Topic: "orders", Partition: 2}, 0)
		if news, _ := history.New(ring).Line(past.News); news.Reassigned != 1 {
			p.Errorf("the news is %q", news.Headline())
		}
	})
}
