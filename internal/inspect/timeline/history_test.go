package timeline

import (
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/cause"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestHistory(t *testing.T) {
	first, second := State{2, 0, ids{2, 3}, 0}, State{3, 1, ids{3}, 1}
	change := func(source, cause string, from *State, to State) Event {
		return Event{Source: source, Name: "E", Epoch: 1, Changes: []Change{{Topic: "orders", Partition: 2, Cause: cause, From: from, To: to}},
			Requests: []Request{{Kind: "LeaderAndIsr", To: to.Leader, Partitions: []string{"orders-2"}}}}
	}
	created, elected := change(FromRecord, CauseNew, nil, first), change(FromRecord, "offline", &first, second)
	retried := elected
	retried.Cause = &cause.Cause{Timer: "1s", SetBy: 1}
	deleted := Event{Writes: []Write{{Op: "delete", Path: "/brokers/topics/orders"}}}
	refused := Event{Cause: &cause.Cause{Answer: "LeaderAndIsr", From: 3.0, ToSeq: 1}}
	addAbout(&refused, map[string]any{"Errors": map[string]any{"orders-2": float64(kafka.KafkaStorageError)}})
	deleting := change(FromRecord, CauseReplicaOffline, &first, State{-1, 1, ids{2}, 1})
	deleting.Name = "TopicDeletion"
	fenced := State{2, 1, ids{2, 3}, 1}
	leftOut, shrunk := change(FromRecord, CauseFollowerLeftOut, &first, fenced), change(FromRecord, CauseReplicaOffline, &fenced, State{2, 2, ids{2}, 2})
	for want, all := range map[string][]Event{
		`latest epoch is 1 .* epoch the leader proposed a follower .*; event 2, E`: {created, leftOut},
		`latest epoch is 2 .* of the leader is known ISR \[2\]`:                    {created, leftOut, shrunk},
		`has no leader.* when their topic is deleted`:                              {created, deleting},
		`because a reassignment had its replicas in sync`:                          {created, change(FromRecord, "reassign", &first, second)},
		`led by 3, epoch 1, since \S+ or earlier because unknown.* before 2`:       {created, change(FromRecord, Seen, nil, second)},
		`no answer of the leader is known before 2 since \S+ or earlier`:           {elected},
		`led by 2, since \S+ the latest epoch is 4 .* others may have led`:         {created, change(FromRecord, Seen, nil, State{2, 4, ids{2}, 9})},
		`answered after 1000.0 ms with KAFKA_STORAGE_ERROR`:                        {elected, refused},
		`set by event 1, BrokerChange: children of /brokers/ids changed`:           {{Name: "BrokerChange", Error: "x", Cause: &cause.Cause{Notice: "children", Path: "/brokers/ids"}}, retried},
		`was led by 2.* deleted with its topic`:                                    {created, deleted},
		`is led by 2, epoch 0.* is known source`:                                   {elected, deleted, created},
		`first leader of a new partition.* source event log`:                       {created, elected, change(FromImport, "offline", &first, second)},
		`led by 2, since \S+ the latest epoch is 1 because`:                        {created, change(FromRecord, CauseReplicaOffline, &first, State{2, 1, ids{2}, 1})},
		`led by 2, epoch 0, since \S+ because.* ISR \[2\]`:                         {created, change(FromRecord, Seen, nil, State{2, 0, ids{2}, 1})},
		`no longer the controller`:                                                 {change(FromAdmin, CauseNew, nil, first), {Source: FromAdmin}},
	} {
		h := NewHistory(orders2)
		for i, e := range all {
			e.Run, e.Seq, e.Time = "a", uint64(i+1), time.Unix(int64(i+1), 0)
			e.addCause()
			h.Add(e)
		}
		wantText(t, explained(t, h), want)
	}
}

func TestExplainDamagedTree(t *testing.T) {
	path := zkpaths.PartitionStatePath(orders2)
	for want, damage := range map[string]func(*treetest.Builder){
		"no leader was elected": func(b *treetest.Builder) { b.Delete(path) },
		"run doctor":            func(b *treetest.Builder) { b.Set(path, []byte("{")) },
		"ACL":                   func(b *treetest.Builder) { b.Put(zkmeta.Znode{Path: path, Code: zkpaths.NoAuth}) },
		"check the chroot":      func(b *treetest.Builder) { b.Delete(zkpaths.Brokers) },
	} {
		b := treetest.New()
		b.Topic("orders", ids{1}, ids{1}, ids{1})
		damage(b)
		if _, err := ExplainTree(t.Context(), b.Tree, report.Source{}, orders2); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("want %q, got %v", want, err)
		}
	}
}
