package clusteradmin

import (
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/rules/placement"
	"github.com/zkcontroller/zkcontroller/internal/tools/planfile"
	"github.com/zkcontroller/zkcontroller/internal/tools/reassignplan"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Each of the three states of a move has its own exit code.
func TestVerify(t *testing.T) {
	topics := []Topic{{Name: "t", Partitions: []Partition{
		{Partition: 0, Replicas: []kafka.BrokerID{1, 2}}, {Partition: 1, Replicas: []kafka.BrokerID{3, 1}, Adding: []kafka.BrokerID{3}, Removing: []kafka.BrokerID{1}},
		{Partition: 2, Replicas: []kafka.BrokerID{2, 1}}}}}
	move := func(n int32, ids ...kafka.BrokerID) zkpaths.Reassignment {
		return zkpaths.Reassignment{Partition: kafka.TopicPartition{Topic: "t", Partition: n}, Replicas: ids}
	}
	moving := joinOngoing(topics, []zkpaths.Reassignment{move(2, 1)})
	for _, tc := range []struct {
		moves []zkpaths.Reassignment
		want  string
		code  int
	}{
		{[]zkpaths.Reassignment{move(0, 1, 2)}, "complete", 0},
		{[]zkpaths.Reassignment{move(0, 2, 1)}, "failed", 1}, // order counts: the first is preferred
		{[]zkpaths.Reassignment{move(1, 3)}, "in progress", 5},
		{[]zkpaths.Reassignment{move(1, 2)}, "failed", 1},
		{[]zkpaths.Reassignment{move(2, 1)}, "in progress", 5}, // waits in the node
		{[]zkpaths.Reassignment{move(7, 1)}, "failed", 1},
		{[]zkpaths.Reassignment{move(1, 3), move(0, 1, 2)}, "in progress complete", 5},
		{[]zkpaths.Reassignment{move(0, 9), move(1, 3)}, "failed in progress", 1},
	} {
		results := verify(topics, moving, tc.moves)
		code := map[string]int{ResultFailed: 1, ResultInProgress: 5}[Verification{Results: results}.Outcome()]
		var words []string
		for _, r := range results {
			words = append(words, r.Result)
		}
		if got := strings.Join(words, " "); got != tc.want || code != tc.code {
			t.Errorf("%v: %s with code %d, want %s with %d", tc.moves, got, code, tc.want, tc.code)
		}
	}
}

// A plan is refused as soon as it does not fit, with as many pieces as it needs.
func TestFitsZnode(t *testing.T) {
	moves := func(n int) []zkpaths.Reassignment {
		out := make([]zkpaths.Reassignment, n)
		for i := range out {
			out[i] = zkpaths.Reassignment{Partition: kafka.TopicPartition{Topic: "a.topic.with.a.long.name", Partition: int32(i)}, Replicas: []kafka.BrokerID{1, 2, 3}}
		}
		return out
	}
	fits := 0
	for low, high := 0, 100_000; low < high; { // the largest plan that fits
		if n := (low + high + 1) / 2; fitsZnode(moves(n)) == nil {
			low, fits = n, n
		} else {
			high = n - 1
		}
	}
	if size := len(zkpaths.EncodeReassignments(moves(fits))); size > planfile.ZnodeRoom || size < planfile.ZnodeRoom-200 {
		t.Errorf("%d moves of %d bytes fit", fits, size)
	}
	for n, want := range map[int]int{fits + 1: 2, 2*fits - 1000: 2, 3*fits + 100: 4} {
		err := fitsZnode(moves(n))
		if errkind.Of(err) != errkind.Refused || !strings.Contains(err.Error(), "1048575") || !strings.Contains(err.Error(), fmt.Sprintf("at least %d files", want)) {
			t.Errorf("%d moves: %v", n, err)
		}
	}
}

func TestMoveProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		a, b := kafka.TopicPartition{Topic: "a"}, kafka.TopicPartition{Topic: "b"}
		p := newMoveProgress(&out, []zkpaths.Reassignment{{Partition: a}, {Partition: b}}, reassignplan.Cost{ByPartition: planfile.Sizes{a: 1, b: 3}, Seconds: new(50.0)})
		for _, results := range [][]Result{nil, nil, {{Item: "a-0", Result: resultComplete}}} {
			p.update(results, "")
			time.Sleep(5 * time.Second)
		}
		if out.String() != "0 of 2 partitions moved, 0 B of 4 B, about 50 s left\n1 of 2 partitions moved, 1 B of 4 B, about 30 s left\n" {
			t.Error(&out)
		}
	})
}

// Ten times the entries should take about ten times as long.
func BenchmarkLargePlan(b *testing.B) {
	for _, n := range []int{10_000, 100_000} {
		b.Run(strconv.Itoa(n), func(b *testing.B) {
			var topics []Topic
			var moves []zkpaths.Reassignment
			for i := range n {
				name := fmt.Sprint("t", i)
				topics = append(topics, Topic{Name: name, Partitions: []Partition{{Replicas: []kafka.BrokerID{1}}}})
				moves = append(moves, zkpaths.Reassignment{Partition: kafka.TopicPartition{Topic: name}, Replicas: []kafka.BrokerID{2}})
			}
			file := []byte(planfile.Of(moves).String())
			for b.Loop() {
				moves, err := planfile.Parse("plan", file)
				index := IndexTopics(topics)
				if err := errors.Join(err, checkPlan(moves, index, map[kafka.BrokerID]placement.BrokerRack{2: {}})); err != nil {
					b.Fatal(err)
				}
				verify(topics, joinOngoing(topics, moves), moves)
			}
		})
	}
}

func TestWaitOutlastsFailoverAndStaleMetadata(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		polls := []string{ResultInProgress, "unreachable", ResultInProgress, "failed", "complete"}
		err := AwaitMoves(t.Context(), io.Discard, func() ([]Result, error) {
			r := Result{Result: polls[0]}
			switch polls = polls[1:]; r.Result {
			case "unreachable":
				return nil, io.EOF
			case "failed":
				r.Error = "old replicas"
			}
			return []Result{r}, nil
		})
		if err != nil || len(polls) > 0 {
			t.Errorf("it ended before %v: %v", polls, err)
		}
	})
}

func TestWaitOutlastsABusyBroker(t *testing.T) {
	type list = []kafka.BrokerID
	target := list{4, 1}
	moves := []zkpaths.Reassignment{{Partition: kafka.TopicPartition{Topic: "t"}, Replicas: target}}
	for name, c := range map[string]struct {
		shown list // until the lag is over
		lag   time.Duration
		want  string
	}{
		"still moving":     {list{4, 1, 2}, 20 * time.Second, resultComplete},
		"in the old order": {list{1, 4}, 20 * time.Second, resultComplete},
		"canceled":         {list{1, 2}, 5 * time.Second, ResultFailed},
		"never shown":      {list{4, 1, 2}, 2 * time.Minute, ResultFailed},
	} {
		synctest.Test(t, func(t *testing.T) {
			var results []Result
			start := time.Now()
			err := AwaitMoves(t.Context(), io.Discard, func() ([]Result, error) {
				p := Partition{Replicas: c.shown}
				if time.Since(start) > c.lag {
					p.Replicas = target
				}
				results = verify([]Topic{{Name: "t", Partitions: []Partition{p}}}, nil, moves)
				return results, nil
			})
			if err != nil || results[0].Result != c.want {
				t.Errorf("%s: %v, %v", name, results, err)
			}
		})
	}
}

// Kafka's controller sends an UpdateMetadata for each move, so after thousands a broker needs many minutes.
func TestWaitLastsWhileABrokerCatchesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		results := make([]Result, 10)
		start := time.Now()
		err := AwaitMoves(t.Context(), io.Discard, func() ([]Result, error) {
			for i := range results {
				results[i] = Result{Result: resultComplete}
				// The broker learns of a move's start 50 seconds before its end, and shows the old replicas until then.
				if untilEnd := time.Duration(i)*30*time.Second - time.Since(start); untilEnd > 0 {
					results[i] = Result{Result: ResultFailed, Error: "old replicas", looksStale: untilEnd <= 50*time.Second}
				}
			}
			return results, nil
		})
		if err != nil || Failures(results) > 0 {
			t.Errorf("after %v, %d moves count as failed: %v", time.Since(start), Failures(results), err)
		}
	})
}
