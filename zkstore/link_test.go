package zkstore

import (
	"context"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// A restarting server refuses connections, and may then accept one that it never answers.
func TestOnlyTimeoutsLengthenTheHandshake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var failure error
		l := newLink(t.Context(), Options{Servers: []string{"zk:2181"}, SessionTimeout: time.Minute,
			Dialer: func(context.Context, string, string) (net.Conn, error) { return nil, failure }}, nil)
		l.granted.Store(int64(time.Minute))
		for i, c := range []struct {
			failure error
			seconds float64
		}{
			{syscall.ECONNREFUSED, 20}, {syscall.ECONNREFUSED, 20}, {syscall.ECONNREFUSED, 20},
			{context.DeadlineExceeded, 40}, {context.DeadlineExceeded, 60}, {context.DeadlineExceeded, 60},
		} {
			failure = c.failure
			addr, _ := l.Next()
			if _, err := l.dial("tcp", addr, 0); err == nil || l.connectTimeout().Seconds() != c.seconds {
				t.Errorf("after attempt %d (%v): %v, want %v s", i+1, err, l.connectTimeout(), c.seconds)
			}
		}
	})
}
