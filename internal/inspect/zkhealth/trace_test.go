package zkhealth

import (
	"fmt"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestTrace(t *testing.T) {
	const (
		assigned = `{"version":2,"partitions":{"0":[11,19]}}`
		added    = `{"version":2,"partitions":{"0":[11,19]},"adding_replicas":{"0":[19]},"removing_replicas":{}}`
		unmarked = `{"version":1,"partitions":{"0":[11,19]}}`
		request  = `{"version":1,"partitions":[{"topic":"a","partition":0,"replicas":[19]}]}`

		without    = `{"version":1,"leader":11,"leader_epoch":0,"controller_epoch":1,"isr":[11]}`
		laterEpoch = `{"version":1,"leader":11,"leader_epoch":1,"controller_epoch":1,"isr":[11]}`
		inSync     = `{"version":1,"leader":11,"leader_epoch":0,"controller_epoch":1,"isr":[11,19]}`
		leading    = `{"version":1,"leader":19,"leader_epoch":0,"controller_epoch":1,"isr":[11]}`
	)
	type znodes = []zkmeta.Znode
	node := func(path, data string) zkmeta.Znode { return zkmeta.Znode{Path: path, Data: []byte(data)} }
	topic := func(name, data string) zkmeta.Znode {
		z := node(zkpaths.TopicPath(name), data)
		z.Stat.Mzxid = 10
		return z
	}
	state := func(name, data string, stat zkpaths.Stat) zkmeta.Znode {
		z := node(fmt.Sprintf("/brokers/topics/%s/partitions/0/state", name), data)
		z.Stat = stat
		return z
	}
	first, newer, older := zkpaths.Stat{Mzxid: 11}, zkpaths.Stat{Version: 1, Mzxid: 12}, zkpaths.Stat{Version: 1, Mzxid: 9}
	lived, doubtful, unclear := Trace{Lived: true}, Trace{Established: true}, Trace{Established: true, Unclear: true}

	for name, tc := range map[string]struct {
		znodes znodes
		seen   []kafka.BrokerID
		want   Trace
	}{
		"named nowhere": {nil, nil, Trace{}},
		"registered":    {znodes{node(zkpaths.BrokerPath(19), "{")}, nil, lived},
		"seen":          {nil, []kafka.BrokerID{19}, lived},
		"has settings":  {znodes{node("/config/brokers/19", `{"version":1,"config":{}}`)}, nil, lived},
		"leads":         {znodes{topic("a", assigned), state("a", leading, first)}, nil, lived},
		"has caught up": {znodes{topic("a", added), state("a", inSync, first)}, nil, lived},

		"in a new topic":               {znodes{topic("a", assigned), state("a", without, first)}, nil, doubtful},
		"left the ISR":                 {znodes{topic("a", assigned), state("a", without, newer)}, nil, lived},
		"written into an old topic":    {znodes{topic("a", assigned), state("a", laterEpoch, older)}, nil, doubtful},
		"in two new topics":            {znodes{topic("a", assigned), state("a", without, first), topic("b", assigned), state("b", without, first)}, nil, lived},
		"in two topics without states": {znodes{topic("a", assigned), topic("b", assigned)}, nil, doubtful},

		"added":                   {znodes{topic("a", added), state("a", laterEpoch, newer)}, nil, Trace{}},
		"added below 2.4":         {znodes{topic("a", unmarked), state("a", laterEpoch, newer), node(zkpaths.ReassignPartitions, request)}, nil, Trace{}},
		"added to two topics":     {znodes{topic("a", added), state("a", laterEpoch, newer), topic("b", added), state("b", laterEpoch, newer)}, nil, Trace{}},
		"added to a second topic": {znodes{topic("a", added), state("a", laterEpoch, newer), topic("b", assigned), state("b", without, first)}, nil, lived},

		"an unreadable state":      {znodes{topic("a", assigned), state("a", "{", newer)}, nil, unclear},
		"an undated later state":   {znodes{node(zkpaths.TopicPath("a"), assigned), state("a", laterEpoch, zkpaths.Stat{})}, nil, unclear},
		"an undated first state":   {znodes{node(zkpaths.TopicPath("a"), assigned), state("a", without, zkpaths.Stat{})}, nil, doubtful},
		"rewritten for a deletion": {znodes{topic("a", assigned), state("a", laterEpoch, newer), node(zkpaths.DeleteTopicPath("a"), "")}, nil, Trace{Unclear: true}},
	} {
		t.Run(name, func(t *testing.T) {
			tree := zkmeta.NewTree()
			for _, z := range tc.znodes {
				tree.Put(z)
			}
			c, err := zkmeta.Read(t.Context(), tree)
			if err != nil {
				t.Fatal(err)
			}
			if got := Of(c).Trace(c, 19, tc.seen); got != tc.want {
				t.Errorf("got %+v, want %+v", got, tc.want)
			}
		})
	}
}
