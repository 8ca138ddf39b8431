package zkserver

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
)

const (
	silenceTick  = 2 * time.Second
	silenceSweep = 5 * time.Second
	silenceTTL   = 50 * time.Second
)

// silentRun is a server that outlives its clients.
type silentRun struct {
	t           *testing.T
	s           *Server
	o           Options
	clock       *ManualClock
	short, long *rawClient
}

// silenceStory leaves behind sessions, ephemeral nodes, containers and a TTL node.
var silenceStory = []func(*silentRun){
	func(r *silentRun) { r.short = dial(r.t, r.s, 10*time.Second) },
	func(r *silentRun) { r.short.create("/short", "", zkwire.FlagEphemeral) },
	func(r *silentRun) {
		r.long = dial(r.t, r.s, 30*time.Second)
		r.long.must(zkwire.OpCreateContainer, createBody("/container", "", zkwire.FlagContainer))
	},
	func(r *silentRun) { r.long.create("/container/long", "", zkwire.FlagEphemeral) },
	func(r *silentRun) {
		r.long.must(zkwire.OpCreateTTL, (&zkwire.CreateRequest{Path: "/ttl", ACL: OpenACL(), Flags: zkwire.FlagTTL, TTL: silenceTTL.Milliseconds()}).AppendTTL(nil))
	},
	func(r *silentRun) {
		r.clock.Advance(9 * time.Second)
		r.long.set("/ttl", "renewed")
	},
	func(r *silentRun) { r.clock.Advance(7 * time.Second) }, // the short session expires
	func(r *silentRun) { r.long.must(zkwire.OpCloseSession, nil) },
}

func playSilenceStory(t *testing.T, steps int) *silentRun {
	r := &silentRun{t: t, clock: &ManualClock{now: time.UnixMilli(1_700_000_000_000)}}
	r.o = Options{Clock: r.clock, DataDir: t.TempDir(), NoForceSync: true, ExtendedTypes: true, TickTime: silenceTick, ContainerCheck: silenceSweep}
	r.start(0)
	for _, step := range silenceStory[:steps] {
		step(r)
	}
	return r
}

// start starts a server, which begins to serve after a delay. No client connects.
func (r *silentRun) start(delay time.Duration) {
	s, err := New(r.o)
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() { s.Close() })
	r.s = s
	awaitSnapshots(s)
	r.clock.Advance(delay)
	if err := s.begin(); err != nil {
		r.t.Fatal(err)
	}
}

func (r *silentRun) restart(down, delay time.Duration) {
	if err := r.s.Close(); err != nil {
		r.t.Fatal(err)
	}
	r.clock.Advance(down)
	r.start(delay)
}

// state lists the sessions and nodes that exist.
func (r *silentRun) state() (all []string) {
	for _, s := range r.s.Sessions() {
		all = append(all, fmt.Sprint("session of ", s.Timeout))
	}
	for _, n := range image(r.s) {
		all = append(all, n.Path)
	}
	return all
}

// staySilent moves the clock second by second, and checks that each session and node ends when it
// is due or at the next periodic check. Sessions have their full timeout from now on.
func (r *silentRun) staySilent() {
	type window struct{ from, to time.Time }
	began, ends := r.clock.Now(), map[string]window{}
	for _, s := range r.s.Sessions() {
		w := window{began.Add(s.Timeout), began.Add(s.Timeout + silenceTick)}
		for _, name := range append(s.Ephemerals, fmt.Sprint("session of ", s.Timeout)) {
			ends[name] = w
		}
	}
	for _, n := range image(r.s) {
		switch child, occupied := ends["/container/long"]; {
		case n.Path == "/ttl":
			due := time.UnixMilli(n.Stat.Mtime).Add(silenceTTL)
			ends[n.Path] = window{due, due.Add(max(began.Sub(due), 0) + silenceSweep)}
		case n.Path == "/container" && occupied:
			ends[n.Path] = window{child.from, child.to.Add(silenceSweep)}
		}
	}
	for range 60 {
		r.clock.Advance(time.Second)
		now, state := r.clock.Now(), r.state()
		for name, w := range ends {
			if exists := slices.Contains(state, name); exists && !now.Before(w.to) || !exists && now.Before(w.from) {
				r.t.Fatalf("%s should end %s to %s into the silence; after %s, exists=%t", name, w.from.Sub(began), w.to.Sub(began), now.Sub(began), exists)
			}
		}
	}
}

// The server is interrupted at any step of a story, and no client returns. Sessions, containers and
// TTL nodes end on time, and what is left, also in the files, is as without the interruption.
func TestSilenceAfterARestart(t *testing.T) {
	for steps := range len(silenceStory) + 1 {
		plain := playSilenceStory(t, steps)
		before := plain.state()
		plain.clock.Advance(time.Minute)
		want := plain.state()
		for name, interrupt := range map[string]func(*silentRun){
			"from the log": func(r *silentRun) { r.restart(time.Second, 0) },
			"from a snapshot": func(r *silentRun) {
				if err := r.s.snapshot(); err != nil {
					r.t.Fatal(err)
				}
				r.restart(time.Second, 0)
			},
			"down for long": func(r *silentRun) { r.restart(time.Hour, 0) },
			"serving late":  func(r *silentRun) { r.restart(0, 41*time.Second) },
			"paused": func(r *silentRun) {
				r.s.Pause()
				r.clock.Advance(71 * time.Second)
				r.s.Resume()
			},
		} {
			t.Run(fmt.Sprintf("%s after step %d", name, steps), func(t *testing.T) {
				r := playSilenceStory(t, steps)
				wantState := func(when string, want []string) {
					if got := r.state(); !slices.Equal(got, want) {
						t.Fatalf("%s: %q, want %q", when, got, want)
					}
				}
				interrupt(r)
				wantState("after the interruption", before)
				r.staySilent()
				wantState("after the silence", want)
				r.restart(0, 0)
				wantState("in the files", want)
			})
		}
	}
}
