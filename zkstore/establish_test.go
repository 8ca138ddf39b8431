package zkstore_test

import (
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sirupsen/logrus/hooks/test"

	"github.com/zkcontroller/zkcontroller/zkserver"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

func TestClientsSpreadOverServers(t *testing.T) {
	opt := embedded(t, zkserver.Options{})
	opt.Servers = []string{"a:1", "b:1", "c:1"}
	var used sync.Map
	dial := opt.Dialer
	opt.Dialer = func(ctx context.Context, network, addr string) (net.Conn, error) {
		used.Store(addr, true)
		return dial(ctx, network, addr)
	}
	for range 60 { // chance leaves a server out once in 10^10 runs
		open(t, opt, nil)
	}
	diff(t, "the caller's list", []string{"a:1", "b:1", "c:1"}, opt.Servers)
	for _, addr := range opt.Servers {
		if _, ok := used.Load(addr); !ok {
			t.Errorf("no client went to %s", addr)
		}
	}
}

func TestOnlyTheCreatorOfAChrootLogsIt(t *testing.T) {
	root := chroot(t) + "/below/sandbx"
	for _, want := range [][]string{{"info " + root}, nil} {
		log, lines := test.NewNullLogger()
		open(t, zkstore.Options{Servers: []string{shared.Get(t).Addr()}, Chroot: root, Log: log}, nil)
		var got []string
		for _, line := range lines.AllEntries() {
			if created, ok := line.Data["chroot"].(string); ok {
				got = append(got, line.Level.String()+" "+created)
			}
		}
		diff(t, "the lines about the chroot", want, got)
	}
}

func TestDialNamesTheKeyOfItsTimeLimit(t *testing.T) {
	const key = "zookeeper.connection.timeout.ms"
	synctest.Test(t, func(t *testing.T) {
		log, lines := test.NewNullLogger()
		_, err := zkstore.Dial(t.Context(), zkstore.Options{Servers: []string{"zookeeper:2181"}, Log: log,
			Dialer: func(context.Context, string, string) (net.Conn, error) { return nil, syscall.ECONNREFUSED }}, nil)
		if err == nil || !strings.Contains(err.Error(), key) {
			t.Errorf("the error is %v", err)
		}
		if remedy, _ := lines.LastEntry().Data["remedy"].(string); !strings.Contains(remedy, key) {
			t.Errorf("the warning has the remedy %q", remedy)
		}
		time.Sleep(time.Minute) // virtual; the library's timers run out
	})
}

// The cause is logged once while Dial waits, and is in its error whichever time limit ends it.
func TestDialNamesTheCause(t *testing.T) {
	peer := func(takes int64) (net.Conn, error) {
		client, server := net.Pipe()
		go func() { defer server.Close(); io.CopyN(io.Discard, server, takes) }()
		return client, nil
	}
	for cause, dial := range map[string]func() (net.Conn, error){
		"connection refused":           func() (net.Conn, error) { return nil, syscall.ECONNREFUSED },
		"maxClientCnxns":               func() (net.Conn, error) { return peer(48) },
		"the port is a Kafka broker's": func() (net.Conn, error) { return peer(1 << 20) },
	} {
		for _, limit := range []time.Duration{4 * time.Second, time.Minute} {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), limit)
				defer cancel()
				log, lines := test.NewNullLogger()
				_, err := zkstore.Dial(ctx, zkstore.Options{Servers: []string{"zookeeper:2181"}, Log: log,
					Dialer: func(context.Context, string, string) (net.Conn, error) { return dial() }}, nil)
				if err == nil || strings.Count(err.Error(), cause) != 1 || strings.Contains(err.Error(), "deadline") ||
					errors.Is(err, context.DeadlineExceeded) != (limit < time.Minute) {
					t.Errorf("limit %v: %v, want %q", limit, err, cause)
				}
				if all := lines.AllEntries(); limit == time.Minute && (len(all) != 1 || !strings.Contains(all[0].Data["error"].(error).Error(), cause)) {
					t.Errorf("%s: %d lines, the last is %v", cause, len(all), lines.LastEntry())
				}
				time.Sleep(time.Minute) // virtual; the library's timers run out
			})
		}
	}
}
