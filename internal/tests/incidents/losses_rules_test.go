package incidents

import (
	"slices"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// These tests check the promise about records with acks=all, and how its exceptions are found.

func lostDiskOf(tp kafka.TopicPartition) round {
	return round{LostReplicas: []lostReplica{{replica: replica{tp, 1}}}}
}

func uncleanElectionOf(tp kafka.TopicPartition) round {
	return round{Unclean: []kafka.TopicPartition{tp}}
}

func TestOnlyItsOwnCauseExplainsALoss(t *testing.T) {
	has := map[string]bool{"a": true}
	var (
		safe     = whereabouts{served: has, onDisk: has, replicas: []map[string]bool{has, has}}
		onlyOnce = whereabouts{served: has, onDisk: has, replicas: []map[string]bool{has, nil}}
		unserved = whereabouts{onDisk: has, replicas: []map[string]bool{has, has}}
		gone     = whereabouts{}
	)
	const both = "lost acks=all, on no disk acks=all"
	for name, c := range map[string]struct {
		acks  acks
		first round         // a second one has no cause
		found []whereabouts // after each round
		want  string
	}{
		"nothing is lost":               {acksAll, round{}, []whereabouts{safe}, ""},
		"not served":                    {acksAll, round{}, []whereabouts{unserved}, "lost acks=all"},
		"on no disk":                    {acksAll, round{}, []whereabouts{gone}, both},
		"acks=1":                        {acksOne, round{}, []whereabouts{gone}, ""},
		"a lost disk":                   {acksAll, lostDiskOf(somePartition), []whereabouts{gone}, ""},
		"another partition's disk":      {acksAll, lostDiskOf(otherPartition), []whereabouts{gone}, both},
		"an unclean election":           {acksAll, uncleanElectionOf(somePartition), []whereabouts{gone}, ""},
		"another partition's election":  {acksAll, uncleanElectionOf(otherPartition), []whereabouts{gone}, both},
		"erased a round later":          {acksAll, uncleanElectionOf(somePartition), []whereabouts{unserved, gone}, ""},
		"lost before it is copied":      {acksAll, lostDiskOf(somePartition), []whereabouts{onlyOnce, gone}, ""},
		"lost after it was safe again":  {acksAll, lostDiskOf(somePartition), []whereabouts{safe, gone}, both},
		"never copied, without a cause": {acksAll, round{}, []whereabouts{onlyOnce, gone}, both},
	} {
		entries := []*entry{{value: "a", acks: c.acks}}
		o := outcome{Rounds: []round{c.first, {}}}
		for i, found := range c.found {
			r := &o.Rounds[i]
			r.Lost, r.Erased = losses{}, losses{}
			r.count(somePartition, entries, found)
		}
		if got := kinds(o.brokenPromises()); got != c.want {
			t.Errorf("%s: the broken promises are %q, want %q", name, got, c.want)
		}
	}
}

func TestTheCausesOfLossesAreFacts(t *testing.T) {
	s := script{Kafka: "3.9.1", Brokers: 3, Chroot: true, Steps: `topic asked 1,2
topic allowed 1,2
topic clean 1,3
topic waits 1,2
topic wiped 3,2
set-topic allowed unclean.leader.election.enable=true
set-topic clean unclean.leader.election.enable=true
kill 2
write 5
kill 1
start 2
pause 1
unclean asked
pause 1
start 1
next
kill 3
wipe 3
start 3
`}
	o := playEmulated(t, s, cast{ours: true, favorite: 1}, nil)
	for _, d := range o.brokenPromises() {
		t.Fatal(d)
	}
	first, second := o.Rounds[0], o.Rounds[1]
	all := []kafka.TopicPartition{{Topic: "allowed"}, {Topic: "asked"}, {Topic: "clean"}, {Topic: "waits"}, {Topic: "wiped"}}
	for _, tp := range all {
		is := func(topics ...string) bool { return slices.Contains(topics, tp.Topic) }
		for fact, wrong := range map[string]bool{
			"permission":              slices.Contains(first.Permitted, tp) != is("allowed", "asked", "clean"),
			"unclean election":        slices.Contains(first.Unclean, tp) != is("allowed", "asked"),
			"granted request":         slices.Contains(first.Obeyed, tp) != is("asked"),
			"loss":                    first.Lost[stream{tp, acksAll}].Gone > 0 != is("allowed", "asked"),
			"second unclean election": slices.Contains(second.Unclean, tp),
			"lost disk":               second.lostDisk(tp) != is("clean", "wiped"),
		} {
			if wrong {
				t.Errorf("the play is wrong about the %s of %s", fact, tp)
			}
		}
	}
}

func TestWhatPermitsAnUncleanElection(t *testing.T) {
	const on, off = " " + uncleanKey + "=true\n", " " + uncleanKey + "=false\n"
	file := []string{uncleanKey + "=true"}
	for _, c := range []struct {
		script
		want bool
	}{
		{script{Steps: "crash 1"}, false},
		{script{File: file, Steps: "crash 1"}, true},
		{script{File: file, Steps: "write 1\nset-brokers" + off + "crash 1"}, false},
		{script{File: file, Steps: "crash 1\nset-brokers" + off}, true},
		{script{File: file, Steps: "set-topic orders" + off + "crash 1"}, false},
		{script{Steps: "crash 1\nset-topic orders" + on}, true},
		{script{Steps: "crash 1\nset-topic moving" + on}, false},
		{script{Steps: "unclean orders"}, true},
		{script{Steps: "unclean moving"}, false},
	} {
		p := &play{script: c.script, replicas: map[kafka.TopicPartition][]kafka.BrokerID{somePartition: {1}}}
		for i, words := range c.steps() {
			p.step = i
			p.notePermissions(words)
		}
		if got := slices.Contains(p.round.Permitted, somePartition); got != c.want {
			t.Errorf("permitted is %v for\n%v", got, c.script)
		}
	}
}

func TestAPromiseCountsInEachOfOurPlays(t *testing.T) {
	v := judge(threeBrokers, emulatedSchedule(threeBrokers), func(_ script, casts ...cast) (outcomes []outcome) {
		for _, c := range casts {
			o := goodOutcome()
			if c.ours {
				o.Rounds[0].Pauses[someStream] = time.Minute // so that it is played again
			}
			if c.ours && c.chance > 1 {
				o.Rounds[0].Unexplained = []unexplained{{partition: somePartition, lost: 1}}
			}
			outcomes = append(outcomes, o)
		}
		return outcomes
	})
	if got, want := kinds(v.differences), "lost acks=all, pause"; got != want {
		t.Errorf("the findings are %q, want %q", got, want)
	}
}

func TestOnlyAReassignmentWithinTheWindowTrustsALostDisk(t *testing.T) {
	assign := func(replicas string) zkwire.TxnRecord {
		return &zkwire.TxnSetData{Path: zkpaths.TopicPath("orders"), Data: []byte(`{"version":1,"partitions":{"0":[` + replicas + `]}}`)}
	}
	register := &zkwire.TxnCreate{Path: zkpaths.BrokerPath(1)}
	expire := &zkwire.TxnCloseSession{Paths: []string{zkpaths.BrokerPath(1)}}
	var loseDisk zkwire.TxnRecord // of broker 1
	for name, c := range map[string]struct {
		events    []zkwire.TxnRecord
		partition kafka.TopicPartition
		record    string
		want      bool
	}{
		"within the window":         {[]zkwire.TxnRecord{loseDisk, assign("1"), expire}, somePartition, "a", true},
		"another partition":         {[]zkwire.TxnRecord{loseDisk, assign("1")}, otherPartition, "a", false},
		"a later record":            {[]zkwire.TxnRecord{loseDisk, assign("1")}, somePartition, "b", false},
		"before the loss":           {[]zkwire.TxnRecord{assign("1"), loseDisk}, somePartition, "a", false},
		"after the session":         {[]zkwire.TxnRecord{loseDisk, expire, assign("1")}, somePartition, "a", false},
		"after the broker's return": {[]zkwire.TxnRecord{loseDisk, expire, register, assign("1")}, somePartition, "a", false},
		"an intact replica stays":   {[]zkwire.TxnRecord{loseDisk, assign("1,2")}, somePartition, "a", false},
	} {
		h := newHistory()
		var lost []lostReplica
		for i, event := range append([]zkwire.TxnRecord{register, assign("1,2,3")}, c.events...) {
			at := time.Unix(int64(i), 0)
			if event == loseDisk {
				lost = append(lost, lostReplica{replica{somePartition, 1}, at, map[string]bool{"a": true}})
			}
			h.apply(event, "", at)
		}
		if got := h.trustedLostDisks(lost, c.partition, c.record); got != c.want {
			t.Errorf("%s: trusted is %v", name, got)
		}
	}
}
