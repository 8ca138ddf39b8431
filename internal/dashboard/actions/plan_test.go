package actions_test

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/dashboard/actions"
	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestMistakesAreExplained(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := inMemory(t, "2.6", time.Second)
		r.do("create-topic", "topic=orders&partitions=1")
		r.check(r.cluster.Ready(t.Context()))
		session, end, err := r.cluster.Session(t.Context())
		r.check(err)
		defer end()
		secret := zkpaths.EncodeConfig(map[string]string{"SCRAM-SHA-256": "salt=hunter2"})
		r.check(must(session.Write(t.Context(), zkpaths.Unfenced, []zkpaths.Write{{Op: zkpaths.Create, Path: "/config/users/alice", Data: secret}}))[0].Error("alice"))
		for _, c := range [][3]string{
			{"explode", "", "no action"},
			{"kill", "broker=1", "choose from [7,8,20]"},
			{"kill", "broker=7,8", "one broker"},
			{"start", "broker=7", "is up"},
			{"slow", "broker=7&delay_ms=-1", "from 1 to"},
			{"create-topic", "topic=orders", "another name"},
			{"create-topic", "topic=a/b", "such as orders"},
			{"create-topic", "topic=t&replication=4", "from 1 to 3"},
			{"create-topic", "topic=t&replication=2&min_isr=3", "from 1 to 2"},
			{"grow-topic", "topic=orders&partitions=1", "give more"},
			{"delete-topic", "topic=none", "no topic none"},
			{"move", "partition=orders-1&replicas=7", "from 0 to 0"},
			{"move", "partition=orders&replicas=7", "orders-0"},
			{"move", "partition=orders-0&replicas=7,7", "twice"},
			{"move", "partition=orders-0&replicas=[8,8]", "twice"},
			{"elect", "", "leads already"},
			{"elect", "type=unclean", "without a leader"},
			{"load", "topic=orders&acks=2", "all, 1, 0"},
			{"load", "topic=orders&rate=10000&size=10000", "at most 1000"},
			{"stop-load", "", "no such producer"},
			{"write-znode", "path=/admin/reassign_partitions&data=x", "could not use"},
			{"write-znode", "path=/controller_epoch&data=5&version=9", "not 9"},
			{"write-znode", "path=/config/users/alice&version=0&data=" + url.QueryEscape(string(zkpaths.EncodeConfig(nil))), "secrets"},
			{"write-znode", "path=/config/users/bob&data=" + url.QueryEscape(string(secret)), "secrets"},
			{"delete-znode", "path=/config/users/alice", "secrets"},
			{"delete-znode", "path=/brokers/ids/7", "without a registration"},
		} {
			_, err := r.Plan(t.Context(), c[0], must(url.ParseQuery(c[1])))
			if err == nil || !strings.Contains(err.Error(), c[2]) || strings.Contains(err.Error(), "hunter2") {
				t.Errorf("%s %s: %v; want %q", c[0], c[1], err, c[2])
			}
		}
		for _, a := range actions.Actions() {
			if _, err := r.Plan(t.Context(), a.Name, nil); err == nil {
				t.Errorf("%s takes an empty form", a.Name)
			}
		}
	})
}

func TestSlowingPromisesWhatHappens(t *testing.T) {
	const lagTime = 3 * time.Second
	for delay, leaves := range map[string]bool{"1400": false, "2000": true, "4000": true} {
		synctest.Test(t, func(t *testing.T) {
			r := inMemory(t, "2.6", lagTime)
			r.do("create-topic", "topic=orders&partitions=1&replication=3")
			tp := kafka.TopicPartition{Topic: "orders"}
			testenv.Eventually(r, "the first leader", func() bool { _, ok := r.cluster.Leadership(tp); return ok })
			r.check(r.cluster.Ready(t.Context()))
			first, _ := r.cluster.Leadership(tp)
			form := fmt.Sprintf("broker=%d&delay_ms=%s", first.ISR[1], delay)
			if note := r.plan("slow", form).Note; strings.Contains(note, "stays in the ISR") == leaves {
				t.Errorf("%s ms: %s", delay, note)
			}
			r.do("slow", form)
			r.do("load", "topic=orders&rate=10&acks=1")
			left := false
			for began := time.Now(); time.Since(began) < 10*lagTime; time.Sleep(50 * time.Millisecond) {
				now, _ := r.cluster.Leadership(tp)
				left = left || len(now.ISR) < len(first.ISR)
			}
			if left != leaves {
				t.Errorf("%s ms: the follower left the ISR: %t", delay, left)
			}
		})
	}
}

func TestPreviewIsWhatIsWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := inMemory(t, "3.9", time.Second)
		r.check(r.cluster.CreateTopic(t.Context(), cluster.Topic{Name: "with-id", Partitions: 1, Replication: 1}))
		for _, c := range [][2]string{
			{"create-topic", "topic=orders&partitions=9&replication=2&min_isr=2"},
			{"grow-topic", "topic=orders&partitions=12"},
			{"write-znode", "path=/note&data=a%0D%0Ab"},
		} {
			preview := r.plan(c[0], c[1])
			if again := r.plan(c[0], c[1]); len(preview.Writes) == 0 || !reflect.DeepEqual(preview.Writes, again.Writes) {
				t.Errorf("%s: first %v, then %v", c[0], preview.Writes, again.Writes)
			}
			for _, ran := range []bool{false, true} {
				if ran {
					r.do(c[0], c[1])
				}
				for _, w := range preview.Writes {
					if data, _ := r.znode(w.Path); (data == w.Data) != ran || strings.Contains(data, "\r") {
						t.Errorf("%s, ran %t: %s holds %q; shown was %q", c[0], ran, w.Path, data, w.Data)
					}
				}
			}
		}
	})
}

func TestLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := inMemory(t, "2.6", time.Second)
		r.do("create-topic", "topic=orders&min_isr=2")
		r.check(r.cluster.Ready(t.Context()))
		for _, acks := range []string{"0", "1", "all"} { // each replaces the one before
			r.do("load", "topic=orders&rate=10&acks="+acks)
			testenv.Eventually(r, "records are acknowledged", func() bool { return r.Loads()[0].Acked > 0 })
		}
		r.do("kill", "broker=7")
		before := r.Loads()[0].Acked
		testenv.Eventually(r, "the new leader takes records", func() bool { return r.Loads()[0].Acked > before+30 })
		if loads := r.Loads(); len(loads) != 1 || loads[0].Failed > 0 {
			t.Errorf("after a change of leader: %+v", loads)
		}
		r.do("kill", "broker=8")
		testenv.Eventually(r, "records are refused", func() bool { return strings.HasPrefix(r.Loads()[0].LastError, "NOT_ENOUGH_REPLICAS") })
		r.do("stop-load", "topic=orders")
		if loads := r.Loads(); len(loads) > 0 {
			t.Errorf("stopped: %+v", loads)
		}
	})
}

func TestCloseEndsCallsToAClusterThatNeverRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, failed := actions.New(new(cluster.Cluster)), make(chan error)
		go func() {
			_, err := l.Plan(t.Context(), "kill", nil)
			failed <- err
		}()
		synctest.Wait()
		l.Close()
		if err := <-failed; !errors.Is(err, context.Canceled) {
			t.Errorf("the call ended with %v", err)
		}
	})
}

func TestTopicsNeedALiveBroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := inMemory(t, "2.6", time.Second)
		r.do("create-topic", "topic=orders&partitions=1")
		for _, id := range r.cluster.BrokerIDs() {
			must(r.cluster.Fault(t.Context(), brokers.FaultRequest{Broker: id, Op: "kill"}))
		}
		for action, query := range map[string]string{"create-topic": "topic=new&partitions=1", "grow-topic": "topic=orders&partitions=2"} {
			if _, err := r.Plan(t.Context(), action, must(url.ParseQuery(query))); err == nil || !strings.Contains(err.Error(), "all brokers are down") {
				t.Errorf("%s: %v", action, err)
			}
		}
	})
}

func TestPreviewsUseTheDocumentedSpellingsAndWarnOfLosses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := inMemory(t, "2.6", time.Second)
		r.do("create-topic", "topic=orders&partitions=1&replication=2")
		r.check(r.cluster.Ready(t.Context()))
		r.do("kill", "broker=20")
		if title := r.plan("start", "broker=20").Title; title != "Start broker 20" {
			t.Errorf("the title is %q", title)
		}
		for _, c := range []struct {
			action, query, begins string
			destructive           bool
		}{
			{"kill", "broker=8&delay_ms=2000", "fault kill 8 --admin", true}, // the page's one form sends every field
			{"slow", "broker=8&delay_ms=2000", "fault slow 8 --delay 2s --admin", false},
			{"start", "broker=20", "fault start 20 --admin", false}, // "fault restart" would stop it if it is up again by then
			{"create-topic", "topic=pay", "topics create pay --replica-assignment", false},
			{"grow-topic", "topic=orders&partitions=2", "topics alter orders --partitions 2 --zookeeper", false},
			{"delete-topic", "topic=orders", "topics delete orders --zookeeper", true},
		} {
			p := r.plan(c.action, c.query)
			if !strings.HasPrefix(p.Commands[0], "zkcontroller "+c.begins) || p.Destructive != c.destructive {
				t.Errorf("%s is shown as %q, destructive: %t", c.action, p.Commands, p.Destructive)
			}
		}
	})
}
