package edits_test

import (
	"maps"
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/rules/reassignment"
	"github.com/zkcontroller/zkcontroller/internal/tests/choices"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// planWorld plays a client and the controller around /admin/reassign_partitions.
type planWorld struct {
	*fixture
	znode   zkpaths.Stat
	started bool // the entries of this znode
	edited  bool // by the client, since the controller last read it
	warned  bool
}

func (w *planWorld) check() {
	w.plan.NoticeEdit(w.znode, reassignment.KIP455)
	if w.started && w.edited {
		w.warned, w.edited = true, false
	}
}

var planSteps = map[string]func(*planWorld){
	"client edits": func(w *planWorld) {
		w.znode.Version++
		w.edited = true
	},
	"client replaces": func(w *planWorld) {
		w.znode = zkpaths.Stat{Czxid: w.znode.Czxid + 1}
		w.started = false
	},
	"check": (*planWorld).check,
	"start": func(w *planWorld) {
		if isNew := w.plan.Start(w.znode); isNew != (!w.started || w.edited) {
			w.failf("Start returns %t", isNew)
		}
		w.plan.EndEditWarning()
		w.started, w.edited, w.warned = true, false, false
	},
	"own write": func(w *planWorld) {
		w.check()
		if w.started {
			w.znode.Version++
			w.plan.Wrote(w.znode.Version)
		}
	},
	"forget": func(w *planWorld) {
		w.plan.Forget()
		w.started, w.warned = false, false
	},
}

func TestOnlyAClientsEditOfAStartedPlanGetsAWarning(t *testing.T) {
	names := slices.Sorted(maps.Keys(planSteps))
	for path := range choices.All() {
		w := &planWorld{fixture: newFixture(t), znode: zkpaths.Stat{Czxid: 1}}
		take := func(name string) {
			w.steps = append(w.steps, name)
			planSteps[name](w)
			w.rows()
			if w.problems.AnyOpen() != w.warned || w.plan.Is(w.znode) != w.started {
				w.failf("a warning is open: %t; the znode counts as started: %t", w.problems.AnyOpen(), w.plan.Is(w.znode))
			}
		}
		if path.Pick(2) == 1 {
			take("start")
		}
		for range 4 {
			take(names[path.Pick(len(names))])
		}
		take("check")
	}
}

func TestEditOfAPlanIsIgnoredOnlyFrom24(t *testing.T) {
	f := newFixture(t)
	f.plan.NoticeEdit(zkpaths.Stat{Version: 1}, reassignment.KIP455) // nothing was started
	f.plan.Start(zkpaths.Stat{Czxid: 1})
	f.plan.NoticeEdit(zkpaths.Stat{Czxid: 1, Version: 1}, reassignment.TwelveSteps)
	f.expect()
	f.plan.NoticeEdit(zkpaths.Stat{Czxid: 1, Version: 1}, reassignment.KIP455)
	f.expect("edit of /admin/reassign_partitions ignored … already started … create it again … at /admin/reassign_partitions")
	f.plan.NoticeEdit(zkpaths.Stat{Czxid: 1, Version: 2}, reassignment.KIP455)
	f.expect()
	f.plan.Start(zkpaths.Stat{Czxid: 2})
	f.expect("no longer ignored")
}

func TestDeletingAPlanWarnsOnceIfItsReassignmentsGoOn(t *testing.T) {
	for path := range choices.All() {
		started, moving := path.Pick(2) == 1, path.Pick(2) == 1
		f, znode := newFixture(t), zkpaths.Stat{Czxid: 1}
		f.state.SetMoving(f.load(0, replicas(1)).TopicPartition, moving)
		if started {
			f.plan.Start(znode)
		}
		f.plan.Gone()
		if started && moving {
			f.expect("deletion of /admin/reassign_partitions accepted … does not stop the reassignment of t-0")
		}
		f.plan.Gone()
		f.expect()
		if f.plan.Is(znode) {
			t.Error("a plan that is gone counts as started")
		}
	}
}

func TestSkippedEntryIsReportedWhileItsPartitionMovesElsewhere(t *testing.T) {
	tp := kafka.TopicPartition{Topic: "t"}
	entry := func(ids ...kafka.BrokerID) zkpaths.Reassignment {
		return zkpaths.Reassignment{Partition: tp, Replicas: ids}
	}
	for name, end := range map[string]func(*fixture){
		"entry set back":     func(f *fixture) { f.plan.ReportSkipped(entry(2, 3)) },
		"reassignment ended": func(f *fixture) { f.state.SetMoving(tp, false) },
		"plan gone":          func(f *fixture) { f.plan.Forget() },
	} {
		f := newFixture(t)
		f.steps = []string{name}
		f.load(0, replicas(1).ReassignTo([]kafka.BrokerID{2, 3}))
		f.state.SetMoving(tp, true)
		f.plan.Start(zkpaths.Stat{Czxid: 1})
		f.plan.ReportSkipped(entry(2, 3))
		f.expect()
		f.plan.ReportSkipped(entry(3, 2))
		f.expect("new target of t-0 ignored … reassigned to [2,3] … delete /controller")
		f.plan.ReportSkipped(entry(4))
		f.expect()
		end(f)
		f.expect("new target of t-0 is no longer ignored")
	}
}
