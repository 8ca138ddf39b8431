package adminzk_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// site is a prepared ZooKeeper with a session of another client, and one that is guarded.
type site struct {
	*testing.T
	other *sim.Store
	mine  *sim.Store
	guard adminzk.Guard
}

func newSite(t *testing.T) *site {
	zk := sim.NewZooKeeper()
	s := &site{T: t, other: sim.NewStore(zk, func(zkpaths.Notice) {}), mine: sim.NewStore(zk, func(zkpaths.Notice) {})}
	s.guard = adminzk.Guard{Store: s.mine}
	for _, path := range zkpaths.PersistentPaths(kafka.V3_9IV0) {
		s.put(zkpaths.Write{Op: zkpaths.Create, Path: path})
	}
	s.put(zkpaths.Write{Op: zkpaths.Create, Path: zkpaths.ControllerEpoch, Data: zkpaths.EncodeEpoch(1)})
	s.put(zkpaths.Write{Op: zkpaths.Create, Path: zkpaths.Controller,
		Data: zkpaths.EncodeController(zkpaths.ControllerNode{Broker: 1, KRaftEpoch: zkpaths.NoKRaftEpoch})})
	return s
}

func (s *site) put(writes ...zkpaths.Write) {
	s.Helper()
	out, err := s.other.Transact(context.Background(), writes)
	for i, o := range out {
		err = errors.Join(err, o.Error(writes[i].Path))
	}
	if err != nil {
		s.Fatal(err)
	}
}

// claim takes the role away in one transaction, as a KRaft controller does.
func (s *site) claim(by kafka.BrokerID, kraftEpoch int32) {
	s.Helper()
	s.put(zkpaths.Write{Op: zkpaths.Set, Path: zkpaths.ControllerEpoch, Data: zkpaths.EncodeEpoch(2), Version: zkpaths.AnyVersion},
		zkpaths.Write{Op: zkpaths.Delete, Path: zkpaths.Controller, Version: zkpaths.AnyVersion},
		zkpaths.Write{Op: zkpaths.Create, Path: zkpaths.Controller, Data: zkpaths.EncodeController(zkpaths.ControllerNode{Broker: by, KRaftEpoch: kraftEpoch})})
}

// atFirst calls f once, just before the first step of the guarded session that writes path.
func (s *site) atFirst(path string, f func()) {
	s.mine.Before = func(st sim.Step) {
		if st.Path == path && st.Op != "get" && st.Op != "exists" && f != nil {
			then := f
			f = nil
			then()
		}
	}
}

func (s *site) node(path string) zkpaths.Node {
	s.Helper()
	nodes, err := s.other.Read(context.Background(), []zkpaths.Read{{Op: zkpaths.GetData, Path: path}})
	if err != nil {
		s.Fatal(err)
	}
	return nodes[0]
}

var oneReplica = zkpaths.Topic{Version: 3, Partitions: []zkpaths.PartitionAssignment{{ReplicaAssignment: kafka.ReplicaAssignment{Replicas: []kafka.BrokerID{1}}}}}

func (s *site) create(name string, config map[string]string) error {
	return adminzk.CreateTopic(context.Background(), s.guard, name, oneReplica, config, kafka.TopicID{7})
}

func TestNothingIsWrittenUnderKRaft(t *testing.T) {
	for _, when := range []string{"before the check", "between the look and the write"} {
		t.Run(when, func(t *testing.T) {
			for path, write := range map[string]func(*site) error{
				zkpaths.TopicPath("orders"): func(s *site) error { return s.create("orders", nil) },
				zkpaths.ReassignPartitions: func(s *site) error {
					_, err := s.guard.Write(context.Background(), zkpaths.Unfenced, []zkpaths.Write{{Op: zkpaths.Create, Path: zkpaths.ReassignPartitions}})
					return err
				},
			} {
				s := newSite(t)
				if when == "before the check" {
					s.claim(3000, 1)
				} else {
					s.atFirst(path, func() { s.claim(3000, 1) })
				}
				err := write(s)
				kraft, ok := errors.AsType[*adminzk.KRaftError](err)
				if !ok || kraft.Controller != 3000 || !strings.Contains(err.Error(), "a KRaft controller (3000) is in charge") {
					t.Errorf("%s: %v", path, err)
				}
				if n := s.node(path); n.Code != zkpaths.NoNode {
					t.Errorf("%s was written: %s", path, n.Data)
				}
			}
		})
	}
}

// Another ZooKeeper controller reads what is written, whichever it is.
func TestAnotherElectionIsNoObstacle(t *testing.T) {
	s := newSite(t)
	s.atFirst(zkpaths.PreferredElection, func() { s.claim(2, zkpaths.NoKRaftEpoch) })
	out, err := s.guard.Write(t.Context(), zkpaths.Unfenced, []zkpaths.Write{{Op: zkpaths.Create, Path: zkpaths.PreferredElection}})
	if err != nil || !out[0].OK() {
		t.Fatalf("%v, %v", out, err)
	}
	s = newSite(t)
	s.atFirst(zkpaths.TopicPath("orders"), func() { s.claim(2, zkpaths.NoKRaftEpoch) })
	if err := s.create("orders", nil); err != nil {
		t.Fatal(err)
	}
}

func TestTopicHasAnIDWhereOthersHave(t *testing.T) {
	s := newSite(t)
	if err := s.create("old", nil); err != nil {
		t.Fatal(err)
	}
	if got, err := zkpaths.DecodeTopic("old", s.node(zkpaths.TopicPath("old")).Data); err != nil || !got.ID.IsZero() {
		t.Errorf("no topic had an id: %v, %v", got.ID, err)
	}
	with := oneReplica
	with.ID = kafka.TopicID{1}
	s.put(zkpaths.Write{Op: zkpaths.Create, Path: zkpaths.TopicPath("zoo"), Data: zkpaths.EncodeTopic(with)})
	if err := s.create("new", nil); err != nil {
		t.Fatal(err)
	}
	if got, err := zkpaths.DecodeTopic("new", s.node(zkpaths.TopicPath("new")).Data); err != nil || got.ID != (kafka.TopicID{7}) {
		t.Errorf("another topic has an id: %v, %v", got.ID, err)
	}
}

// Of two who want one name, the loser changes nothing.
func TestLoserLeavesTheConfiguration(t *testing.T) {
	s := newSite(t)
	s.atFirst(zkpaths.TopicConfigPath("orders"), func() {
		s.put(zkpaths.CreateTopic("orders", oneReplica, map[string]string{"retention.ms": "1"}, false)...)
	})
	if err := s.create("orders", map[string]string{"retention.ms": "2"}); !errors.Is(err, kafka.TopicAlreadyExists) {
		t.Errorf("the loser got %v", err)
	}
	if got := string(s.node(zkpaths.TopicConfigPath("orders")).Data); !strings.Contains(got, `"retention.ms":"1"`) {
		t.Errorf("the configuration is %s", got)
	}
}

// A configuration that an earlier topic left is not the new one's.
func TestLeftOverConfiguration(t *testing.T) {
	s := newSite(t)
	s.put(zkpaths.Write{Op: zkpaths.Create, Path: zkpaths.TopicConfigPath("orders"), Data: zkpaths.EncodeConfig(map[string]string{"retention.ms": "1"})})
	if err := s.create("orders", nil); err != nil {
		t.Fatal(err)
	}
	if got := string(s.node(zkpaths.TopicConfigPath("orders")).Data); strings.Contains(got, "retention") {
		t.Errorf("the configuration is %s", got)
	}
}

func TestLostAnswer(t *testing.T) {
	s := newSite(t)
	s.mine.Inject(sim.Fault{Op: "create", Path: zkpaths.TopicPath("orders"), Effect: sim.LoseAnswer})
	if err := s.create("orders", nil); err != nil {
		t.Errorf("it was created: %v", err)
	}
}

// A refusal without a code of its own, as for a full quota, has the same code as the writes that are rolled back.
func TestCreateTopicNamesTheRefusedZnode(t *testing.T) {
	for _, step := range []sim.Step{
		{Op: "check", Path: zkpaths.ControllerEpoch},
		{Op: "create", Path: zkpaths.TopicConfigPath("v")},
		{Op: "create", Path: zkpaths.TopicPath("v")},
	} {
		s := newSite(t)
		s.mine.Inject(sim.Fault{Op: step.Op, Path: step.Path, Code: zkpaths.Failed})
		err := adminzk.CreateTopic(t.Context(), s.guard, "v", oneReplica, nil, kafka.TopicID{})
		if want := step.Path + ": " + step.String() + ": fault injected"; err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
