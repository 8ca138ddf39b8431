package zkstore_test

import (
	"testing"
	"testing/synctest"

	"github.com/sirupsen/logrus"
	logtest "github.com/sirupsen/logrus/hooks/test"

	"github.com/zkcontroller/zkcontroller/zkserver"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

type onWarning func(message string)

func (onWarning) Levels() []logrus.Level { return []logrus.Level{logrus.WarnLevel} }

func (f onWarning) Fire(e *logrus.Entry) error {
	f(e.Message)
	return nil
}

// If both closed the library's connection, one would wait for a lock, virtual time would stop, and this test would hang.
func TestCloseOvertakesAnExpiry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := newServer(t, zkserver.Options{})
		log, _ := logtest.NewNullLogger()
		s := open(t, zkstore.Options{Servers: []string{"a:1"}, Dialer: server.Dial, Log: log}, newInbox().notify)
		server.Pause()
		defer server.Resume()
		closed := make(chan error, 1)
		log.AddHook(onWarning(func(message string) {
			if message == "expired" {
				go func() { closed <- s.Close(t.Context()) }()
				synctest.Wait()
			}
		}))
		s.Expire("expired")
		err := <-closed // it may time out, since the server is paused
		if s.State() != zkstore.Closed {
			t.Errorf("the session is %s, and Close returned %v", s.State(), err)
		}
	})
}
