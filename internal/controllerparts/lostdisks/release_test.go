package lostdisks_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/rules/diskcheck"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestWhatBecomesOfAMissingFolder(t *testing.T) {
	t.Parallel()
	const (
		stays     = "stays missing"
		asks      = "stays missing, and broker 2 is asked"
		follows   = "is released"
		leads     = "is released to lead"
		forgotten = "is forgotten"
	)
	for _, tc := range []struct {
		name   string
		leader kafka.BrokerID
		isr    ids
		change func(*fixture, partition) // may be nil
		want   string
	}{
		{"behind a verified leader", 2, ids{2}, nil, follows},
		{"still in the ISR of that leader", 2, ids{2, 1}, nil, stays},
		{"behind an unverified leader", 2, ids{2}, func(f *fixture, _ partition) { f.register(2) }, stays},
		{"in the ISR of an unverified leader", 2, ids{2, 1}, func(f *fixture, _ partition) { f.register(2) }, stays},
		{"behind a leader whose disk has failed", 2, ids{2}, func(f *fixture, p partition) {
			f.state.SetReplicaFailed(2, p.TopicPartition, true)
		}, stays},
		{"out of sync without a leader", none, ids{2}, nil, stays},
		{"the last in sync", none, ids{1}, nil, asks},
		{"the leader, according to the znode", 1, ids{1}, nil, asks},
		{"the only replica", none, ids{1}, func(_ *fixture, p partition) { p.Assignment.Replicas = ids{1} }, leads},
		{"its topic is being deleted", 2, ids{2}, func(f *fixture, _ partition) { f.state.Queue("t") }, stays},
		{"its state is unreadable", 2, ids{2}, func(f *fixture, p partition) {
			f.restartWithout(0) // the leader of a zero Leadership
			p.ClearLeadership()
			f.damage.ReportUnusable(zkpaths.PartitionStatePath(p.TopicPartition), "is not JSON", "")
		}, stays},
		{"its state is gone", 2, ids{2}, func(_ *fixture, p partition) { p.ClearLeadership() }, forgotten},
		{"reassigned away", 2, ids{2}, func(_ *fixture, p partition) { p.Assignment.Replicas = ids{2} }, forgotten},
		{"its topic is gone", 2, ids{2}, func(f *fixture, _ partition) { f.state.RemoveTopic("t") }, forgotten},
	} {
		f := newFixture(2)
		p := f.addPartition("t", 0, ids{1, 2}, tc.leader, tc.isr...)
		f.restartWithout(1, p)
		if tc.change != nil {
			tc.change(f, p)
		}
		o := f.review()
		type counts struct{ missing, asked, released, startEmpty int }
		want := map[string]counts{
			stays:     {missing: 1},
			asks:      {missing: 1, asked: 1},
			follows:   {released: 1},
			leads:     {released: 1, startEmpty: 1},
			forgotten: {},
		}[tc.want]
		if got := (counts{len(f.state.MissingFolders()), len(o.asked), len(o.released), len(o.startEmpty)}); got != want {
			t.Errorf("%s: got %+v, want that it %s", tc.name, got, tc.want)
		}
	}
}

func wantQuestion(t *testing.T, f *fixture, id kafka.BrokerID, want string) {
	t.Helper()
	if about, open := f.RecordQuestion(id); fmt.Sprint(about) != want || open != (want != "[]") {
		t.Errorf("broker %d is asked about %v (%t), want %s", id, about, open, want)
	}
}

func TestAnAnswerCountsOnlyForThePartitionsOfItsQuestion(t *testing.T) {
	t.Parallel()
	f := newFixture(2, 3)
	empty, written := f.addPartition("t", 0, replicas, none, 1), f.addPartition("t", 1, replicas, none, 1)
	later := f.addPartition("t", 2, ids{1, 2}, 2, 2, 1)
	f.restartWithout(1, empty, written, later)
	wantBrokers(t, "asked", f.review().asked, 2, 3)

	lead(later, none, 1)
	wantBrokers(t, "asked while the first questions are open", f.review().asked)
	wantQuestion(t, f, 2, "[t-0 t-1]")

	f.SetRecords(2, lacks(2, empty, written, later))
	f.SetRecords(3, lacks(3, empty))
	o := f.review()
	wantReplicas(t, "start empty", o.startEmpty, "t-0@1")
	wantQuestion(t, f, 2, "[t-2]")
	wantQuestion(t, f, 3, "[]")

	f.SetRecords(3, lacks(3, written)) // nobody has asked
	f.SetRecords(2, lacks(2, later))
	wantReplicas(t, "start empty after the second answers", f.review().startEmpty, "t-2@1")
}

// Records arrive while a partition has a leader, so what a broker has said before that may be wrong by now.
func TestAnAnswerFromBeforeALeaderCountsForNothing(t *testing.T) {
	t.Parallel()
	for _, answerAt := range []string{"before", "during", "after"} {
		for _, otherWaits := range []bool{false, true} {
			t.Run(fmt.Sprintf("answer %s, another partition waits %t", answerAt, otherWaits), func(t *testing.T) {
				f := newFixture(2, 3)
				p := f.addPartition("t", 0, replicas, none, 1)
				missing := []partition{p}
				if otherWaits {
					missing = append(missing, f.addPartition("u", 0, ids{1, 9}, none, 1))
				}
				f.restartWithout(1, missing...)
				f.review()
				for _, phase := range []struct {
					name   string
					leader kafka.BrokerID
				}{{"before", none}, {"during", 3}, {"after", none}} {
					lead(p, phase.leader, 1, 3)
					f.review()
					if phase.name == answerAt {
						f.SetRecords(2, lacks(2, p))
					}
				}
				f.SetRecords(3, lacks(3, p))
				f.review()
				f.SetRecords(3, lacks(3, p))
				wantReplicas(t, "released on the old answer", f.review().released)

				wantQuestion(t, f, 2, "[t-0]")
				f.SetRecords(2, lacks(2, p))
				wantReplicas(t, "released on the new answer", f.review().released, "t-0@1")
			})
		}
	}
}

func TestARestartVoidsTheAnswerOfThatBrokerOnly(t *testing.T) {
	t.Parallel()
	f := newFixture(2, 3)
	p := f.addPartition("t", 0, replicas, none, 1)
	f.restartWithout(1, p)
	f.review()
	f.SetRecords(2, lacks(2, p))
	f.SetRecords(3, diskcheck.DiskAnswer{Broker: 3, Refusal: "denies DescribeLogDirs"})
	wantReplicas(t, "released after a refusal", f.review().released)
	for range 2 {
		f.restartWithout(3)
		wantBrokers(t, "asked", f.review().asked, 3)
	}
	f.SetRecords(3, lacks(3, p))
	wantReplicas(t, "released", f.review().released, "t-0@1")
}

// With tiered storage, a replica whose folder is empty may still have records.
func TestATopicThatMayBeTieredDoesNotStartEmpty(t *testing.T) {
	t.Parallel()
	config := func(settings string) zkpaths.Node {
		return zkpaths.Node{Data: []byte(`{"version":1,"config":{` + settings + `}}`)}
	}
	for _, tc := range []struct {
		name   string
		config zkpaths.Node
		tiered bool
	}{
		{"no znode", zkpaths.Node{Code: zkpaths.NoNode}, false},
		{"other settings", config(`"preallocate":"true"`), false},
		{"off", config(`"remote.storage.enable":"false"`), false},
		{"on", config(`"remote.storage.enable":"true"`), true},
		{"on, in capitals", config(`"remote.storage.enable":"TRUE"`), true},
		{"not JSON", zkpaths.Node{Data: []byte("{")}, true},
		{"denied", zkpaths.Node{Code: zkpaths.NoAuth}, true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			f := newFixture(2)
			f.configs = map[string]zkpaths.Node{"/config/topics/t": tc.config}
			ps := []partition{
				f.addPartition("plain", 0, ids{1, 2}, none, 1),
				f.addPartition("t", 0, ids{1, 2}, none, 1),
				f.addPartition("t", 1, ids{1}, none, 1), // there is nothing that it could erase
			}
			f.restartWithout(1, ps[:2]...)
			f.review()
			f.SetRecords(2, lacks(2, ps...))
			f.SetFolders(1, nil, lacks(1, ps[2]))

			o := f.review()
			reads := []zkpaths.Read{{Op: zkpaths.GetData, Path: "/config/topics/plain"}, {Op: zkpaths.GetData, Path: "/config/topics/t"}}
			if !slices.Equal(o.reads, reads) {
				t.Errorf("the reads are %v", o.reads)
			}
			if tc.tiered {
				wantReplicas(t, "released", o.released, "plain-0@1", "t-1@1")
				wantReplicas(t, "missing", f.state.MissingFolders(), "t-0@1")
			} else {
				wantReplicas(t, "released", o.released, "plain-0@1", "t-0@1", "t-1@1")
			}
			if o := f.review(); len(o.reads)+len(o.asked)+len(o.released) > 0 {
				t.Errorf("every later event has work to do: %+v", o)
			}
		})
	}
}
