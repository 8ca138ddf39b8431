package sharedcluster

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zktest"
)

func TestResetRefusesWhatMayBeKept(t *testing.T) {
	for want, options := range map[string][]zktest.Option{
		"only a fixture has it": nil,
		"in its data folder":    {zktest.Fixture(), zktest.DataDir(t.TempDir())},
	} {
		c := zktest.StartCluster(t, append(options, zktest.InMemory())...)
		check(t, c.CreateTopic(t.Context(), "kept", 1, 1))
		if err := c.Reset(t.Context()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		if c.Leader("kept", 0) == kafka.NoLeader {
			t.Errorf("%s: the topic is gone", want)
		}
	}
}

func TestResetBringsTheFirstPortsBack(t *testing.T) {
	s, ctx := start(t), t.Context()
	first := s.Bootstrap()
	for range 2 {
		_, err := s.ChangeAddress(ctx, 2)
		check(t, err)
		_, err = s.AddBroker(ctx, "")
		check(t, err)
		check(t, s.Kill(ctx, 3))
		check(t, s.Reset(ctx))
		if got := s.Bootstrap(); !slices.Equal(got, first) {
			t.Fatalf("the addresses are %v, want %v", got, first)
		}
		s.mustBeSettled("reset")
	}
}

func TestResetsAndOtherCallsAtOnce(t *testing.T) {
	inBubble(t, "and Close", func(t *testing.T) {
		s, ctx := start(t, zktest.InMemory()), t.Context()
		var calls sync.WaitGroup
		for _, call := range []func(context.Context) error{s.Reset, s.Reset, s.Heal,
			func(ctx context.Context) error { return s.Bounce(ctx, 1) },
			func(ctx context.Context) error { return s.AwaitISR(ctx, "orders", 0, 1, 2, 3) },
			func(ctx context.Context) error {
				s.Timeline()
				_, faults := s.Faults(ctx)
				_, losses := s.LostRecords(ctx)
				return errors.Join(faults, losses)
			},
		} {
			calls.Go(func() {
				for range 5 {
					if err := call(ctx); err != nil {
						t.Error(err)
					}
				}
			})
		}
		calls.Wait()
		check(t, s.Reset(ctx))
		s.mustBeSettled("reset")

		calls.Go(func() { _ = s.Reset(ctx) }) // it fails unless it comes first
		check(t, s.Close())
		calls.Wait()
		if s.Reset(ctx) == nil {
			t.Error("a closed cluster was reset")
		}
	})
}
