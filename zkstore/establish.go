package zkstore

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/go-zookeeper/zk"

	"github.com/zkcontroller/zkcontroller/internal/base/dialmode"
	"github.com/zkcontroller/zkcontroller/internal/security/sasl"
)

// ErrNoChroot is returned by Dial if Options.ExistingChroot is set and the chroot is missing.
var ErrNoChroot = errors.New("the chroot does not exist")

// establish waits for an authenticated session and creates the chroot.
func (s *Session) establish(ctx context.Context) error {
	wait, cancel := context.WithTimeout(ctx, s.opt.ConnectTimeout)
	defer cancel()
	fail := func(doing string, err error) error {
		switch {
		case errors.Is(context.Cause(ctx), ErrRefused), errors.Is(context.Cause(ctx), dialmode.ErrNoServer), errors.As(context.Cause(ctx), new(*sasl.LoginError)):
			err = context.Cause(ctx)
		case ctx.Err() != nil:
			err = &abandonedError{why: ctx.Err(), cause: s.link.obstacle()}
		case wait.Err() != nil:
			err = fmt.Errorf("not done within %s (zookeeper.connection.timeout.ms): %s", s.opt.ConnectTimeout, s.link.obstacle())
		}
		return fmt.Errorf("%s ZooKeeper at %s: %w", doing, strings.Join(s.opt.Servers, ","), err)
	}
	if err := s.wait(wait); err != nil {
		return fail("open a session with", err)
	}
	if err := s.checkCreator(wait); err != nil {
		return fail("set ACLs in", err)
	}
	if err := s.makeChroot(wait); err != nil {
		return fail("open "+s.opt.Chroot+" in", err)
	}
	return nil
}

func (s *Session) makeChroot(ctx context.Context) error {
	if s.opt.Chroot == "" {
		return nil
	}
	exists := func(p string) (bool, error) {
		return retried(ctx, s, func() (bool, error) { ok, _, err := s.conn.Exists(p); return ok, err })
	}
	if ok, err := exists(s.opt.Chroot); ok || err != nil {
		return err
	}
	if s.opt.ExistingChroot {
		return ErrNoChroot
	}
	for i, c := range s.opt.Chroot + "/" {
		if c != '/' || i == 0 {
			continue
		}
		p := s.opt.Chroot[:i]
		ok, err := exists(p)
		if err == nil && !ok {
			_, err = retried(ctx, s, func() (string, error) { return s.conn.Create(p, nil, 0, s.aclFor("/")) })
			if err == nil && p == s.opt.Chroot { // a mistyped chroot would otherwise go unnoticed
				s.log.WithField("chroot", p).Info("created the chroot, which did not exist")
			}
		}
		if errors.Is(err, zk.ErrNoAuth) {
			return refusef("this process is %s and may not create %s; create it, or log in as a user who may", describe(s.identities()), p)
		}
		if err != nil && !errors.Is(err, zk.ErrNodeExists) {
			return fmt.Errorf("%s: %w", p, err)
		}
	}
	return nil
}

// abandonedError is a context's error with the text of what kept the session
// from opening: the caller knows its own time limit, but not that cause.
type abandonedError struct {
	why   error
	cause string
}

func (e *abandonedError) Error() string { return e.cause }
func (e *abandonedError) Unwrap() error { return e.why }

// obstacle describes why there is no working session yet.
func (l *link) obstacle() string {
	if l.opt.Kerberos.AwaitsTicket() && !errors.As(l.lastError(), new(*sasl.LoginError)) {
		return sasl.ErrNoTicketYet.Error()
	}
	if err := l.lastError(); err != nil {
		return err.Error()
	}
	if addr := l.server(); addr != "" && l.granted.Load() == 0 {
		return handshakeError(addr, os.ErrDeadlineExceeded).Error()
	}
	return "no server has answered"
}

// handshakeError names the likely reasons why a server that accepted the
// connection opened no session. ZooKeeper itself never gives one.
func handshakeError(addr string, err error) error {
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return fmt.Errorf("%s accepts connections but does not answer: it hangs, or the port is a Kafka broker's and not ZooKeeper's", addr)
	}
	return fmt.Errorf("%s opened no session (%w): this host may have used up the server's maxClientCnxns, "+
		"the server may lack a quorum, or the port is a TLS port or a Kafka broker's", addr, err)
}
