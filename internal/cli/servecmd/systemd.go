package servecmd

import (
	"context"
	"io"
	"net"
	"os"
	"sync"
	"time"

	"github.com/sirupsen/logrus"
)

// runAsService calls run. It notifies systemd that the process is ready and, as
// soon as ctx ends or run returns, that it is stopping.
func runAsService(ctx context.Context, log logrus.FieldLogger, run func(context.Context) error) error {
	notifySystemd("READY=1", log)
	stopping := sync.OnceFunc(func() { notifySystemd("STOPPING=1", log) })
	defer stopping()
	defer context.AfterFunc(ctx, stopping)()
	return run(ctx)
}

// notifySystemd sends a state as sd_notify(3) does, if NOTIFY_SOCKET is set.
func notifySystemd(state string, log logrus.FieldLogger) {
	socket := os.Getenv("NOTIFY_SOCKET")
	if socket == "" {
		return
	}
	conn, err := net.Dial("unixgram", socket)
	if err == nil {
		defer conn.Close()
		_ = conn.SetDeadline(time.Now().Add(5 * time.Second)) // fails only on a closed connection
		_, err = io.WriteString(conn, state)
	}
	if err != nil {
		log.WithError(err).WithField("state", state).Warn("cannot notify systemd; check NOTIFY_SOCKET")
	}
}
