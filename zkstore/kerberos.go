package zkstore

import (
	"context"
	"errors"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/go-zookeeper/zk"
	franz "github.com/twmb/franz-go/pkg/sasl"

	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
	"github.com/zkcontroller/zkcontroller/internal/security/sasl"
)

func (o *Options) usesKerberos() bool { return o.Kerberos != nil }

// ticket is the start of a Kerberos login on one connection. It is fetched before the
// handshake, whose deadline is meant for ZooKeeper and not for the KDC.
type ticket struct {
	steps franz.Session
	token []byte
}

// ticket returns nil without Kerberos. An error is a refusal unless waiting may cure it.
func (o *Options) ticket(ctx context.Context, addr string) (*ticket, error) {
	if !o.usesKerberos() {
		return nil, nil
	}
	steps, token, err := o.Kerberos.Authenticate(ctx, addr)
	if e, ok := errors.AsType[*sasl.LoginError](err); ok && !e.Unreachable {
		err = refusal{err}
	}
	return &ticket{steps, token}, err
}

// noTicket records why the main connection got no ticket.
func (l *link) noTicket(addr string, err error) {
	first := !errors.As(l.lastError(), new(*sasl.LoginError))
	l.fail(err)
	switch hasSession := l.granted.Load() != 0; {
	case l.ctx.Err() != nil:
	case errors.Is(err, ErrRefused):
		l.noteRefusal(addr, err)
	case hasSession && first:
		l.opt.Log.WithError(err).Warn("cannot authenticate a new connection to ZooKeeper; still trying")
	case !hasSession && l.mode.FailFast:
		l.giveUp(err)
	}
}

// bulkTicketWait is ample for a ticket that is at hand, or for a healthy KDC.
const bulkTicketWait = 500 * time.Millisecond

// ticketFetch is a call of Options.ticket in the background.
type ticketFetch struct {
	began  time.Time
	done   chan struct{}
	ticket *ticket
	err    error
}

// ticket waits only briefly, because the caller may be the controller's loop, which can read over the
// main connection instead. Once a server's ticket is late, attempts do not wait until one has arrived.
func (b *bulk) ticket(ctx context.Context, addr string) (*ticket, error) {
	if !b.s.opt.usesKerberos() {
		return nil, nil
	}
	if f := b.late[addr]; f != nil {
		select {
		case <-f.done:
		default:
			return nil, sasl.ErrNoTicketYet
		}
		if f.err != nil && !errors.Is(f.err, ErrRefused) {
			b.late[addr] = b.fetchTicket(addr)
			return nil, f.err
		}
		delete(b.late, addr)
		if time.Since(f.began) < time.Minute { // the server would take an older token for clock skew
			return f.ticket, f.err
		}
	}
	f := b.fetchTicket(addr)
	select {
	case <-f.done:
		return f.ticket, f.err
	case <-time.After(bulkTicketWait):
		b.late[addr] = f
		return nil, sasl.ErrNoTicketYet
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (b *bulk) fetchTicket(addr string) *ticketFetch {
	f := &ticketFetch{began: time.Now(), done: make(chan struct{}), err: errSessionOver}
	if !b.s.track(1) {
		close(f.done)
		return f
	}
	go func() {
		defer b.s.wg.Done()
		defer close(f.done)
		f.ticket, f.err = b.s.opt.ticket(b.s.link.ctx, addr)
	}()
	return f
}

// kerberos exchanges the tokens (spec/kerberos.md). The last one is sent although the mechanism is done.
func (e exchange) kerberos(t *ticket, principal string) error {
	const remedy = "check that its JAAS section Server has a Krb5LoginModule with a current keytab, " +
		"and that this is its principal (-Dzookeeper.server.principal in KAFKA_OPTS)"
	for xid, token, done := int32(1), t.token, false; !done || len(token) > 0; xid++ {
		d, err := e.ask(xid, zkwire.OpSASL, zkwire.AppendString(nil, string(token)))
		if isDenied(err) {
			return refusef("the server refused the Kerberos ticket of %s; %s", principal, remedy)
		}
		if err != nil || done {
			return err
		}
		// A server with allowSaslFailedClients, or without SASL, answers a failed login with OK and no token.
		reply := d.Buffer()
		if len(reply) == 0 {
			return refusef("the server did not confirm the Kerberos login of %s; if it has no Kerberos, set -Dzookeeper.sasl.client=false, or else %s", principal, remedy)
		}
		if done, token, err = t.steps.Challenge(reply); err != nil {
			return refusal{err}
		}
	}
	return nil
}

// kerberosOwner reports whether a session that may write to a znode does so as one of the owners in its
// ACL. The server derives that name from the principal, by rules that a client cannot read.
func (s *Session) kerberosOwner(ctx context.Context, acl []zk.ACL) (bool, error) {
	name, realm, _ := strings.Cut(s.opt.SASL.User, "@")
	short := sasl.ShortName(name)
	usual := []string{name, short, short + "@" + realm} // by kerberos.removeRealmFromPrincipal and removeHostFromPrincipal
	if slices.ContainsFunc(usual, func(id string) bool { return slices.Contains(owners(acl), "sasl:"+id) }) {
		return true, nil
	}
	if slices.ContainsFunc(acl, func(a zk.ACL) bool { return a.Scheme == "ip" && a.Perms&zk.PermWrite != 0 }) {
		return false, nil
	}
	// That leaves a rule of auth_to_local, or a super user. Only the latter passes the ACL of this znode.
	_, err := retried(ctx, s, func() (*zk.Stat, error) { return s.conn.Set("/zookeeper/config", nil, math.MinInt32) })
	if isFinal(ctx, err) {
		return false, err
	}
	return errors.Is(err, zk.ErrNoAuth), nil
}
