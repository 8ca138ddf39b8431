package durability_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
	"github.com/zkcontroller/zkcontroller/internal/tests/durability"
)

// Moves that are replaced or cancelled while their followers join the ISR lose
// nothing, and the last target is reached. Targets of one replica leave no second
// copy that could hide a loss.
func TestReplacedMovesLoseNothing(t *testing.T) {
	for _, release := range []string{"2.6", "3.9"} {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			onClock(t, func(t *testing.T) { playReplacedMoves(t, release) })
		})
	}
}

func playReplacedMoves(t *testing.T, release string) {
	c := startInProcess(t, 4, release, inMemory, func(o *cluster.ClusterOptions) { o.SessionTimeout = longTimeout })
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	report, err := durability.Run(ctx, c, durability.Options{Partitions: 1, Replicas: 2, Producers: 1, Dial: c.net.Dial, Log: t.Logf,
		Script: func(ctx context.Context, scene durability.Scene) error {
			return (&stage{t: t, c: c, Scene: scene}).replaceMoves(ctx)
		}})
	t.Log(report)
	if err != nil {
		t.Error(err)
	}
	for _, broken := range report.Complaints {
		t.Error(broken)
	}
	for why, n := range report.Refused {
		t.Errorf("the producer gave up %d records: %s", n, why)
	}
}

func TestRecoveryWaitsForMoves(t *testing.T) { onClock(t, recoveryWaitsForMoves) }

func recoveryWaitsForMoves(t *testing.T) {
	c := startInProcess(t, 2, "3.9", inMemory, func(o *cluster.ClusterOptions) { o.SessionTimeout = longTimeout })
	script := func(ctx context.Context, scene durability.Scene) error {
		s := &stage{t: t, c: c, Scene: scene}
		if err := s.awaitMore(ctx, 1); err != nil {
			return err
		}
		for _, id := range c.Brokers() {
			if err := c.Do(ctx, durability.Act{Op: durability.Pause, Broker: id}); err != nil {
				return err
			}
		}
		if err := s.Reassign(ctx, 0, c.Brokers()); err != nil {
			return err
		}
		return s.await(ctx, "the move to be noticed", func() (bool, error) {
			return strings.Contains(durability.WhyUnhealthy(ctx, scene, 1), "partition 0 moves"), nil
		})
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	if _, err := durability.Run(ctx, c, durability.Options{Partitions: 1, Replicas: 1, Producers: 1, Dial: c.net.Dial, Script: script}); err != nil {
		t.Fatal(err)
	}
}

func (s *stage) replaceMoves(ctx context.Context) error {
	if err := s.awaitMore(ctx, 20); err != nil {
		return err
	}
	series := [][][]int32{{{1, 2, 3}, {4}}, {{4, 2, 1}, {3}}, {{3, 1, 4}, {2}}, {{2, 4, 3}, {1}}, {{2}, nil, {2}}}
	for i := range roundCount() * len(series) {
		targets := series[i%len(series)]
		if err := s.Reassign(ctx, 0, targets...); err != nil {
			return err
		}
		want := targets[len(targets)-1]
		if err := s.await(ctx, fmt.Sprintf("replicas %v", want), func() (bool, error) {
			p, err := s.partition(ctx)
			return slices.Equal(p.Replicas, want), err
		}); err != nil {
			return err
		}
	}
	return s.awaitMore(ctx, 20)
}
