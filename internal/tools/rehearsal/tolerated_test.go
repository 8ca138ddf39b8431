package rehearsal

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestDamageThatOnlyOurControllerToleratesIsNotSafe(t *testing.T) {
	topic := func(name string, id byte, a kafka.ReplicaAssignment) edit {
		return func(g *treetest.Builder) {
			g.Topic(name, a.Replicas)
			g.Set(zkpaths.TopicPath(name), zkpaths.EncodeTopic(zkpaths.Topic{Version: 3, ID: kafka.TopicID{id}, Partitions: []zkpaths.PartitionAssignment{{ReplicaAssignment: a}}}))
		}
	}
	undone := func(adding, removing ids) edit {
		return topic("u", 0, kafka.ReplicaAssignment{Replicas: ids{11, 12}, Adding: adding, Removing: removing})
	}
	plain := kafka.ReplicaAssignment{Replicas: ids{11, 12}}
	neverLed := []edit{set(zkpaths.TopicPath("new"), `{"version":1,"partitions":{"0":[19]}}`),
		set(zkpaths.PreferredElection, `{"version":1,"partitions":[{"topic":"new","partition":0}]}`)}
	for name, c := range map[string]struct {
		given       []edit
		change      Change
		about, says string
	}{
		"empty target":        {[]edit{undone(ids{17, 18}, ids{11, 12})}, Failover{}, "u-0", "fails at every election"},
		"stray adding":        {[]edit{undone(ids{17}, ids{12})}, Failover{}, "u-0", "deletes the replicas"},
		"under run":           {[]edit{undone(ids{17}, ids{12}), underRun}, Failover{}, "u-0", "deletes the replicas"},
		"controller restarts": {[]edit{undone(ids{17}, ids{12})}, Restart{ids{11}}, "u-0", "deletes the replicas"},
		"lost topic id":       {[]edit{topic("u", 1, plain)}, Failover{}, "/brokers/topics/log", "a new id"},
		"shared topic id":     {[]edit{topic("u", 1, plain), topic("v", 1, plain)}, Failover{}, "/brokers/topics/u", "the same id"},
		"never led":           {neverLed, Failover{}, zkpaths.PreferredElection, "never had a leader"},
		"no epoch":            {[]edit{without(zkpaths.ControllerEpoch)}, Failover{}, zkpaths.ControllerEpoch, "epoch 1"},
		"empty request":       {[]edit{set(zkpaths.ReassignPartitions, `{"version":1,"partitions":[]}`)}, Failover{}, zkpaths.ReassignPartitions, "misses the next"},
		"unknown field":       {[]edit{set(zkpaths.ReassignPartitions, strings.Replace(requested, `"topic"`, `"x":1,"topic"`, 1))}, Failover{}, zkpaths.ReassignPartitions, "unknown field"},
		"no broker id":        {[]edit{set(zkpaths.BrokerIDs+"/x", "")}, Restart{ids{13}}, "/brokers/ids/x", "notices no broker"},
	} {
		t.Run(name, func(t *testing.T) {
			r := run(t, given(c.given...), c.change, Options{})
			for _, f := range r.Findings {
				if f.Name == "differs-from-kafka" && f.About == c.about && strings.Contains(f.Says, c.says) && !strings.HasPrefix(r.Says, "safe") {
					return
				}
			}
			t.Errorf("%s: %+v", r.Says, r.Findings)
		})
	}
}
