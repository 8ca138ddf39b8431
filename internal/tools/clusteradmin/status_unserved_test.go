package clusteradmin

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// These are states that our controller does not leave behind, or not for long, and several subjects at once.
func TestUnservedRequestsInASnapshot(t *testing.T) {
	const plan = zkpaths.ReassignPartitions
	entries := func(list string) string { return `{"version":1,"partitions":[` + list + `]}` }
	for name, tc := range map[string]struct {
		znodes map[string]string
		want   []string
	}{
		"a plan that was just written": {map[string]string{plan: entries(`{"topic":"log","partition":0,"replicas":[13]}`)}, nil},
		"Kafka has deleted a topic of the plan": {map[string]string{plan: entries(`{"topic":"gone","partition":0,"replicas":[11]},{"topic":"log","partition":2,"replicas":[11]}`)},
			[]string{plan + " names gone-0, log-2, which the cluster does not have"}},
		"a topic of the plan is unreadable": {map[string]string{plan: entries(`{"topic":"log","partition":0,"replicas":[11]}`), zkpaths.TopicPath("log"): "{"}, nil},
		"two entries wait": {map[string]string{plan: entries(`{"topic":"log","partition":0,"replicas":[8,11]},{"topic":"pay","partition":1,"replicas":[7,8]}`)},
			[]string{"the reassignment of log-0, pay-1 waits for brokers 7 and 8 (not registered)"}},
		"a refused plan waits for no broker": {map[string]string{plan: entries(`{"topic":"log","partition":0,"replicas":[7],"log_dirs":["any"]}`)},
			[]string{plan + ` has not begun; from protocol 2.4 on, the controller refuses it (entry 0 of "partitions": has the unknown field "log_dirs")`}},
		"Kafka 2.3 is copying despite log_dirs": {map[string]string{plan: entries(`{"topic":"log","partition":0,"replicas":[13],"log_dirs":["any"]}`),
			zkpaths.TopicPath("log"): `{"version":1,"partitions":{"0":[13,11,12],"1":[13,11]}}`}, nil},
		"a lagging replica does not hide the field": {map[string]string{
			plan:                     entries(`{"topic":"log","partition":0,"replicas":[13,11],"log_dirs":[]},{"topic":"log","partition":1,"replicas":[12]}`),
			zkpaths.TopicPath("log"): `{"version":1,"partitions":{"0":[11,12,13],"1":[13,11]}}`},
			[]string{plan + ` has not begun; from protocol 2.4 on, the controller refuses it (entry 0 of "partitions": has the unknown field "log_dirs")`}},
		"a refused plan hides no other move": {map[string]string{plan: entries(`{"topic":"pay","partition":0,"replicas":[7],"log_dirs":["any"]}`),
			zkpaths.TopicPath("log"): `{"version":2,"partitions":{"0":[11,12,8],"1":[13,11]},"adding_replicas":{"0":[8]}}`},
			[]string{plan + ` has not begun; from protocol 2.4 on, the controller refuses it (entry 0 of "partitions": has the unknown field "log_dirs")`,
				"the reassignment of log-0 waits for broker 8 (not registered)"}},
		"a time has a unit": {map[string]string{zkpaths.TopicConfigPath("log"): `{"version":1,"config":{"retention.ms":"7d","segment.ms":"1000"}}`},
			[]string{"Kafka's brokers refuse the value of retention.ms in /config/topics/log"}},
		"a partition that has had a leader is no request": {map[string]string{zkpaths.TopicPath("log"): `{"partitions":{"0":[7],"1":[8]}}`}, nil},
		"an unreadable topic hides no other": {map[string]string{zkpaths.TopicPath("a"): "{", zkpaths.TopicPath("b"): "{}", zkpaths.TopicPath("c"): `{"partitions":{"0":[7]}}`},
			[]string{`the field "partitions" is missing or empty in /brokers/topics/b`, "the creation of c-0 waits for broker 7 (not registered)"}},
		"a new partition has one live replica": {map[string]string{zkpaths.TopicPath("new"): `{"partitions":{"0":[7,11]}}`}, nil},
		"a deletion needs no missing broker":   {map[string]string{zkpaths.DeleteTopicPath("log"): ""}, nil},
		"a mistaken topic is being deleted": {map[string]string{zkpaths.TopicPath("new"): `{"partitions":{"0":[7]}}`, zkpaths.DeleteTopicPath("new"): ""},
			[]string{"the deletion of new waits for broker 7 (not registered)"}},
	} {
		t.Run(name, func(t *testing.T) {
			b := treetest.Healthy()
			for path, data := range tc.znodes {
				b.Set(path, []byte(data))
			}
			got := strings.ReplaceAll(strings.Join(statusOfTree(t, b.Tree).Unserved, "\n"), "; run doctor", "")
			if want := strings.Join(tc.want, "\n"); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}

func TestWaitingReassignmentThroughBrokers(t *testing.T) {
	k := &fakeKafka{live: idList{1, 2}, partitions: []Partition{{Leader: 1, Replicas: idList{1, 3}, Adding: idList{3}, ISR: idList{1}}}}
	s, err := k.start(t).Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if got := strings.Join(s.Unserved, "\n"); got != "the reassignment of t-0 waits for broker 3 (not registered); run doctor" {
		t.Errorf("got %q", got)
	}
}

func TestReassignmentAwayFromADeadBroker(t *testing.T) {
	for name, tc := range map[string]struct {
		leader  kafka.BrokerID
		isr     idList
		target  string
		waitsOn string
	}{
		"the only replica is dead":        {kafka.NoLeader, idList{7}, "[12]", "broker 7"},
		"no controller has noticed":       {7, idList{7}, "[12]", "broker 7"},
		"the whole ISR is dead":           {kafka.NoLeader, idList{7, 8}, "[12]", "brokers 7 and 8"},
		"the target is dead too":          {kafka.NoLeader, idList{7}, "[7,9]", "brokers 7 and 9"},
		"a live replica leads":            {11, idList{11}, "[12]", ""},
		"the dead one is still in sync":   {11, idList{11, 7}, "[12]", ""},
		"a live replica is about to lead": {7, idList{7, 11}, "[12]", ""},
	} {
		b := treetest.Healthy()
		b.Topic("old", idList{7, 8, 11})
		b.State("old", 0, tc.leader, tc.isr...)
		b.Set(zkpaths.ReassignPartitions, []byte(`{"version":1,"partitions":[{"topic":"old","partition":0,"replicas":`+tc.target+`}]}`))
		want := ""
		if tc.waitsOn != "" {
			want = "the reassignment of old-0 waits for " + tc.waitsOn + " (not registered); run doctor"
		}
		if got := strings.Join(statusOfTree(t, b.Tree).Unserved, "\n"); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestReassignmentAwayFromADeadBrokerThroughBrokers(t *testing.T) {
	moving := Partition{Leader: kafka.NoLeader, Replicas: idList{1, 3}, Adding: idList{1}, Removing: idList{3}, ISR: idList{3}}
	s, err := (&fakeKafka{live: idList{1, 2}, partitions: []Partition{moving}}).start(t).Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if got := strings.Join(s.Unserved, "\n"); got != "the reassignment of t-0 waits for broker 3 (not registered); run doctor" {
		t.Errorf("got %q", got)
	}
}

// Quotes around a short retention would delete records, so status leaves the repair to doctor.
func TestStatusSendsUnquotedValuesToDoctor(t *testing.T) {
	b := treetest.Healthy()
	b.Set(zkpaths.TopicConfigPath("log"), []byte(`{"version":1,"config":{"retention.ms":1000}}`))
	b.Set(zkpaths.ConfigBrokers+"/12", []byte(`{"version":1,"config":{"log.retention.ms":1000}}`))
	s := statusOfTree(t, b.Tree)
	const want = `/config/topics/log: field "config": field "retention.ms": is not a string (no Kafka broker can start until it is repaired; run doctor)
no Kafka broker can start, because the value of log.retention.ms in /config/brokers/12 is not a string; run doctor`
	if got := strings.Join(append(s.Problems, s.Unserved...), "\n"); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
