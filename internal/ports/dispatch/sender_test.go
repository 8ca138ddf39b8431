package dispatch

import (
	"context"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/sirupsen/logrus/hooks/test"

	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestAClosedPortIsReportedOnlyIfItOutlastsARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, hook := test.NewNullLogger()
		log.SetLevel(logrus.WarnLevel)
		refuse := func(context.Context, string, string) (net.Conn, error) { return nil, syscall.ECONNREFUSED }
		d, _ := newDispatcher(t, Options{Log: log, Dialer: refuse})
		b := kafka.Broker{ID: 1, Endpoints: []kafka.Endpoint{{Listener: "PLAINTEXT"}}}
		d.Add(b)
		d.Send(1, numbered(b, 1))
		for _, want := range []int{0, 1, 1} {
			time.Sleep(9 * time.Second)
			if got := len(hook.AllEntries()); got != want {
				t.Fatalf("%d warnings, want %d", got, want)
			}
		}
	})
}
