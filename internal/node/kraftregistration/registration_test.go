package kraftregistration

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/internal/tests/leaks"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestMain(m *testing.M) { leaks.Exit(m.Run()) }

// voter answers with code if that is set, and otherwise like a leader that assigns epoch.
type voter struct {
	code, epoch, shutdowns atomic.Int64
	fenced                 atomic.Bool
}

func (v *voter) Handle(_ context.Context, r *wire.Request) {
	code := int16(v.code.Load())
	beat, ok := r.Kafka.(*kmsg.BrokerHeartbeatRequest)
	if !ok {
		r.Reply(&kmsg.BrokerRegistrationResponse{ErrorCode: code, BrokerEpoch: v.epoch.Load()})
		return
	}
	if code == 0 && beat.BrokerEpoch != v.epoch.Load() {
		code = int16(kafka.StaleBrokerEpoch)
	}
	v.fenced.CompareAndSwap(false, beat.WantFence)
	r.Reply(&kmsg.BrokerHeartbeatResponse{ErrorCode: code, ShouldShutdown: beat.WantShutdown && v.shutdowns.Add(1) >= 2})
}

func join(t *testing.T, interval time.Duration, voters ...wire.Handler) (context.Context, *Lifecycle) {
	var addresses []string
	for _, v := range voters {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		all := kafka.VersionRange{Max: 3}
		t.Cleanup(wire.Serve(ln, v, wire.ServerOptions{Table: []wire.APIVersion{{Key: 18, VersionRange: all}, {Key: 62, VersionRange: all}, {Key: 63, VersionRange: all}}}).Close)
		addresses = append(addresses, ln.Addr().String())
	}
	channel := NewChannel(addresses, wire.DialOptions{})
	l := Start(channel, Options{Interval: interval})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(func() { cancel(); l.Close(); channel.Close() })
	return ctx, l
}

func TestFollowsTheLeaderAndRegistersAgain(t *testing.T) {
	var a, b voter
	a.code.Store(int64(kafka.NotController))
	a.epoch.Store(9)
	b.epoch.Store(5)
	ctx, l := join(t, time.Millisecond, wire.HandlerFunc(func(_ context.Context, r *wire.Request) { r.Hangup() }), &a, &b)
	if err := l.Unfenced(ctx); err != nil || l.Status().Epoch != 5 {
		t.Fatal(l.Status(), err)
	}
	b.code.Store(a.code.Swap(0))
	if err := l.await(ctx, func(s Status) bool { return s.Epoch == 9 && !s.Fenced }); err != nil {
		t.Fatal(err)
	}
	if err := l.Fence(ctx); err != nil || !a.fenced.Load() {
		t.Errorf("not fenced: %v", err)
	}
}

func TestShutDownWaitsForPermissionButNotForTheInterval(t *testing.T) {
	var v voter
	ctx, l := join(t, time.Hour, &v)
	if err := errors.Join(l.Unfenced(ctx), l.ShutDown(ctx)); err != nil || v.shutdowns.Load() < 2 {
		t.Errorf("after %d requests: %v", v.shutdowns.Load(), err)
	}
}

func TestOnlyADuplicateIsWaitedOut(t *testing.T) {
	var v voter
	v.code.Store(int64(apierror.DuplicateBrokerRegistration))
	ctx, l := join(t, 0, &v)
	if err := l.await(ctx, func(s Status) bool { return s.Err != nil }); err != nil {
		t.Fatal(err)
	}
	v.code.Store(int64(apierror.InconsistentClusterID))
	if err := l.Registered(ctx); !errors.Is(err, apierror.InconsistentClusterID) || !strings.Contains(err.Error(), "/cluster/id") {
		t.Error(err)
	}
}

func TestAskReplacesAStaleConnection(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := wire.Serve(ln, new(voter), wire.ServerOptions{Table: []wire.APIVersion{{Key: 18, VersionRange: kafka.VersionRange{Max: 3}}, {Key: 63}}})
	defer server.Close()
	channel := NewChannel([]string{ln.Addr().String()}, wire.DialOptions{})
	defer channel.Close()
	for range 2 {
		if _, err := channel.Ask(t.Context(), &kmsg.BrokerHeartbeatRequest{}, 0, 0); err != nil {
			t.Fatal(err)
		}
		server.DropConnections()
	}
}

func TestLevel(t *testing.T) {
	for text, want := range map[string]int16{"2.8": 0, "3.3": 0, "3.4": 8, "3.6": 14, "3.7-IV2": 17, "3.7": 19, "3.8": 20, "3.9": 21} {
		if v, err := kafka.ParseProtocolVersion(text); err != nil || Level(v) != want {
			t.Errorf("%s: level %d, %v; want %d", text, Level(v), err, want)
		}
	}
}
