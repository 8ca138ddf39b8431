package durability

import (
	"flag"
	"fmt"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
)

// CopyRounds says which rounds of Copy a test plays.
type CopyRounds struct {
	rounds, together int
	seed             uint64
}

// CopyFlags registers the flags of a test that plays rounds.
func CopyFlags() *CopyRounds {
	r := &CopyRounds{}
	flag.IntVar(&r.rounds, "copy.rounds", 0, "rounds of transactional copying, every other one on disk; 0 plays two short ones")
	flag.IntVar(&r.together, "copy.together", 8, "how many of them run side by side")
	flag.Uint64Var(&r.seed, "copy.seed", 1, "seed of the first of them")
	return r
}

// Setup is the cluster that a seed asks for.
type Setup struct {
	OnDisk  bool // with two log directories for each broker
	Brokers int
	Release string // one that has stable offsets and reassignment by request
}

// Play plays the rounds as subtests, each on a new cluster, and logs the totals on disk and in memory.
func (r *CopyRounds) Play(t *testing.T, start func(*testing.T, Setup) Cluster) {
	rounds, bursts := r.rounds, 0
	if rounds == 0 {
		rounds, bursts = 2, 1
	}
	var mu sync.Mutex
	totals, passed := map[bool]*CopyReport{false: {}, true: {}}, map[bool]int{}
	var playing errgroup.Group
	playing.SetLimit(max(r.together, 1)) // a round mostly waits, so -parallel is the wrong measure
	for i := range rounds {
		seed := r.seed + uint64(i)
		s := Setup{OnDisk: seed%2 == 0, Brokers: 3 + int(seed/2%2), Release: []string{"3.9", "2.6", "3.9", "3.5", "3.9"}[seed%5]}
		playing.Go(func() error {
			t.Run(fmt.Sprintf("seed %d", seed), func(t *testing.T) {
				report := playCopy(t, start(t, s), s, CopyOptions{Seed: seed, MinISR: 1 + int(seed/4%2), Bursts: bursts, Relocate: s.OnDisk})
				mu.Lock()
				defer mu.Unlock()
				if !t.Failed() {
					totals[s.OnDisk].Add(report)
					passed[s.OnDisk]++
				}
			})
			return nil
		})
	}
	_ = playing.Wait() // failures are the subtests'
	t.Logf("total on disk: %d rounds passed: %s", passed[true], totals[true])
	t.Logf("total in memory: %d rounds passed: %s", passed[false], totals[false])
}

// playCopy plays one round, and tells its course if it fails.
func playCopy(t *testing.T, c Cluster, s Setup, o CopyOptions) CopyReport {
	var mu sync.Mutex
	var course []byte
	o.Log = func(format string, args ...any) {
		mu.Lock()
		defer mu.Unlock()
		course = fmt.Appendf(course, "\n%s %s", time.Now().Format("15:04:05.000"), fmt.Sprintf(format, args...))
	}
	report, err := Copy(t.Context(), c, o)
	t.Logf("%+v, min.insync.replicas %d: %s", s, o.MinISR, report)
	if err != nil {
		t.Error(err)
	}
	for _, broken := range report.Complaints {
		t.Error(broken)
	}
	mu.Lock()
	defer mu.Unlock()
	if t.Failed() {
		t.Logf("the course of the round:%s", course)
	}
	return report
}
