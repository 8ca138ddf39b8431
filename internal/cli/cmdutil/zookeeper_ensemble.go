package cmdutil

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/dialmode"
	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/internal/base/testhook"
	"github.com/zkcontroller/zkcontroller/internal/config"
	"github.com/zkcontroller/zkcontroller/internal/inspect/ensemble"
	"github.com/zkcontroller/zkcontroller/internal/security/tlsconn"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// EnsembleClient returns a client for each server of the configured ZooKeeper, with the same login,
// TLS and chroot as the command's own session. It is nil if that session cannot be configured.
func EnsembleClient(c *config.Config, timeout time.Duration) *ensemble.Client {
	all, err := StoreOptions(c, logging.Discard(logrus.PanicLevel))
	if err != nil {
		return nil
	}
	return &ensemble.Client{Servers: all.Servers, Chroot: all.Chroot, Timeout: timeout, Dial: func(ctx context.Context, server string) (ensemble.Session, bool, error) {
		opt, readOnly := all, false
		opt.Servers, opt.Chroot = []string{server}, ""
		opt.OnReadOnly = func(string) { readOnly = true }
		opt.Mode = dialmode.Mode{GiveUp: true, FailFast: true}
		session, err := zkstore.DialReader(ctx, opt, func(zkpaths.Notice) {})
		if err != nil {
			return nil, false, err
		}
		return session, readOnly, nil
	}}
}

// AskQuorum asks each server of the configured ZooKeeper whether it has a quorum. It takes a second at most.
func AskQuorum(ctx context.Context, c *config.Config) ensemble.Quorum {
	opt, err := StoreOptions(c, logging.Discard(logrus.PanicLevel))
	if err != nil {
		return ensemble.Quorum{}
	}
	return ensemble.AskQuorum(ctx, opt.Servers, time.Second, func(ctx context.Context, server string) (net.Conn, error) {
		conn, err := testhook.Dial(ctx, "tcp", server)
		if err != nil || opt.TLS == nil {
			return conn, err
		}
		return tlsconn.Handshake(ctx, conn, opt.TLS, server)
	})
}

var errNoEnsemble = errors.New("ZooKeeper's servers hold different data")

// checkEnsemble fails if the servers of the configured ZooKeeper differ. A comparison with another
// address then depends on the server that was reached.
func checkEnsemble(ctx context.Context, c *config.Config, timeout time.Duration) error {
	differences := EnsembleClient(c, timeout).Ask(ctx).Differences
	if differences == nil {
		return nil
	}
	return UsageError(`%w: %s is %s; run doctor`, errNoEnsemble, differences[0].Path, differences[0].Says)
}
