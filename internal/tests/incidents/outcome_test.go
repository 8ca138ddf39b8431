package incidents

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// allowance is how much longer than under Kafka's controller a recovery may take.
const allowance = time.Second

// outcome is how a cluster got through a script.
type outcome struct {
	Checks       []recovery // the last one is made after the script, when the cluster has settled
	Acknowledged int        // records of the topics that still exist
	Lost         int        // those of them that cannot be read
	Damaged      int        // partitions with lost records
	Leftovers    int        // replicas on a broker that should not have them
	Unfinished   int        // see play.unfinished
}

// recovery is the result of one check.
type recovery struct {
	Writable int   // partitions that took a write with acks=all
	Creates  bool  // a new topic did too
	Millis   int64 // until the last of these writes, from when the cluster could recover

	controller kafka.BrokerID // afterwards
}

// worseThan lists in which ways other than time o is worse.
func (o outcome) worseThan(theirs outcome, s script) (ways []string) {
	more := func(what string, ours, theirs int) {
		if ours > theirs {
			ways = append(ways, fmt.Sprintf("%d %s, and %d under Kafka's controller", ours, what, theirs))
		}
	}
	// With traffic the plays write different numbers of records, so only the partitions can be compared.
	if !s.has("traffic") {
		more("acknowledged records are lost", o.Lost, theirs.Lost)
	}
	more("partitions have lost records", o.Damaged, theirs.Damaged)
	more("replicas are left over", o.Leftovers, theirs.Leftovers)
	more("deletions, moves or ISRs are unfinished", o.Unfinished, theirs.Unfinished)
	for i, c := range o.Checks {
		if c.Writable < theirs.Checks[i].Writable {
			ways = append(ways, fmt.Sprintf("check %d: %d partitions take writes, and %d under Kafka's controller", i+1, c.Writable, theirs.Checks[i].Writable))
		}
		if !c.Creates && theirs.Checks[i].Creates {
			ways = append(ways, fmt.Sprintf("check %d: no topic can be created, unlike under Kafka's controller", i+1))
		}
	}
	return ways
}

// slowerThan lists the recoveries that took too long. One that brought more back than Kafka's may take longer.
func (o outcome) slowerThan(theirs outcome) (ways []string) {
	for i, c := range o.timed() {
		k := theirs.Checks[i]
		if c.Millis > k.Millis+allowance.Milliseconds() && c.Writable <= k.Writable && c.Creates == k.Creates {
			ways = append(ways, fmt.Sprintf("check %d: recovered in %d ms, and in %d ms under Kafka's controller", i+1, c.Millis, k.Millis))
		}
	}
	return ways
}

// timed returns the checks that follow a step.
func (o outcome) timed() []recovery { return o.Checks[:len(o.Checks)-1] }

// withMedianTimes returns the first of several outcomes of one script, with the median time of each check.
func withMedianTimes(all []outcome) outcome {
	o := all[0]
	o.Checks = slices.Clone(o.Checks)
	for i := range o.Checks {
		var times []int64
		for _, other := range all {
			times = append(times, other.Checks[i].Millis)
		}
		slices.Sort(times)
		o.Checks[i].Millis = times[len(times)/2]
	}
	return o
}

const recordingsFile = "testdata/kafka.json"

// recording is the outcome of a script under Kafka's controller.
type recording struct {
	Script string // its digest
	outcome
}

func recordings(t *testing.T) (byName map[string]recording) {
	data, err := os.ReadFile(recordingsFile)
	if err == nil {
		err = json.Unmarshal(data, &byName)
	}
	if err != nil {
		t.Fatalf("%s: %v", recordingsFile, err)
	}
	return byName
}

var recordingsMu sync.Mutex

// record replaces one recording, and writes each on a line of its own.
func record(t *testing.T, s script, o outcome) {
	recordingsMu.Lock()
	defer recordingsMu.Unlock()
	all := recordings(t)
	all[s.Name] = recording{s.digest(), o}
	var lines []string
	for name, r := range all {
		data, _ := json.Marshal(r) // it has only numbers and text
		lines = append(lines, fmt.Sprintf("%q: %s", name, data))
	}
	slices.Sort(lines)
	if err := os.WriteFile(recordingsFile, []byte("{\n"+strings.Join(lines, ",\n")+"\n}\n"), 0o644); err != nil {
		t.Fatal(err)
	}
}

func TestEveryDifferenceIsNoticed(t *testing.T) {
	good := func() outcome { return outcome{Checks: []recovery{{Writable: 3, Creates: true, Millis: 500}, {}}} }
	for what, spoil := range map[string]func(*outcome){
		"lost":       func(o *outcome) { o.Lost++ },
		"damaged":    func(o *outcome) { o.Damaged++ },
		"leftover":   func(o *outcome) { o.Leftovers++ },
		"unfinished": func(o *outcome) { o.Unfinished++ },
		"offline":    func(o *outcome) { o.Checks[0].Writable-- },
		"no topic":   func(o *outcome) { o.Checks[0].Creates = false },
		"slow":       func(o *outcome) { o.Checks[0].Millis += allowance.Milliseconds() + 1 },
	} {
		bad := good()
		spoil(&bad)
		if ways := append(bad.worseThan(good(), script{}), bad.slowerThan(good())...); len(ways) != 1 {
			t.Errorf("%s: worse in the ways %q, want one", what, ways)
		}
		if ways := append(good().worseThan(bad, script{}), good().slowerThan(bad)...); len(ways) != 0 {
			t.Errorf("%s under Kafka's controller: worse in the ways %q, want none", what, ways)
		}
	}
}
