package sharedcluster

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/zkcontroller/zkcontroller/internal/tests/sampling"
	"github.com/zkcontroller/zkcontroller/zktest"
)

var rounds = flag.Uint64("rounds", 3, "how many seeds each generator plays")

func TestResetLeavesANewCluster(t *testing.T) {
	for seed := range sampling.Seeds(*rounds) {
		inBubble(t, fmt.Sprint("seed ", seed), func(t *testing.T) {
			options := []zktest.Option{zktest.InMemory(), zktest.Release([]string{"3.9", "2.6", "3.9"}[seed%3])}
			if seed%4 == 3 {
				options = append(options, zktest.Secure())
			}
			fresh := start(t, options...)
			want := fresh.observeState()
			check(t, fresh.Close())
			p := player{start(t, options...), rand.New(rand.NewPCG(seed, 0))}
			for range 2 { // the second time on a cluster that has been reset
				p.useAndReset()
				if d := cmp.Diff(want, p.observeState()); d != "" {
					t.Fatalf("(-new +reset):\n%s", d)
				}
			}
		})
	}
}

// The few fixed seeds do not meet every kind of work in a secured cluster.
func TestResetUndoesEveryKindOfWork(t *testing.T) {
	inBubble(t, "secured", func(t *testing.T) {
		p := player{start(t, zktest.InMemory(), zktest.Secure()), rand.New(rand.NewPCG(0, 0))}
		want := p.observeState()
		check(t, p.Reset(t.Context()))
		clients, endClients := context.WithCancel(t.Context())
		for _, a := range p.work(clients) {
			p.try(a)
		}
		endClients()
		check(t, p.Reset(t.Context()))
		if d := cmp.Diff(want, p.observeState()); d != "" {
			t.Errorf("(-new +reset):\n%s", d)
		}
	})
}

// try does not wait for an action that takes long.
func (p player) try(a action) {
	ctx, cancel := context.WithTimeout(p.t.Context(), 2*time.Second)
	defer cancel()
	p.t.Logf("%s: %v", a.name, a.do(ctx))
}

// useAndReset plays actions without pauses.
func (p player) useAndReset() {
	clients, endClients := context.WithCancel(p.t.Context())
	for range 5 + p.rng.IntN(25) {
		a := pick(p, pick(p, p.work(clients)...), pick(p, p.work(clients)...), pick(p, p.work(clients)...), p.change(), pick(p, p.change(), p.requestFault(), p.killAt()),
			p.fault("kill", "crash", "stop", "restart", "bounce", "expire-session", "cut-zookeeper", "pause", "slow", "cut", "refuse", "freeze", "hang", "answer", "fail-log-dir", "skew"))
		p.try(a)
	}
	if p.rng.IntN(5) == 0 {
		p.ZooKeeper.Pause()
	}
	endClients() // one that is still at work would leave its traces after the reset
	check(p.t, p.Reset(p.t.Context()))
}
