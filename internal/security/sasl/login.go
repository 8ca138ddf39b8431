package sasl

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	franz "github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// Login is a client's mechanism and credentials. It can also be passed to kgo.SASL.
type Login struct {
	mechanism franz.Mechanism
	user      string
	starting  atomic.Int32 // calls of Authenticate in progress
}

// PasswordLogin returns a Login for PLAIN or SCRAM.
func PasswordLogin(mechanism, user, password string) (*Login, error) {
	if user == "" || password == "" {
		return nil, errors.New(mechanism + " needs a username and a password")
	}
	switch mechanism {
	case Plain:
		return NewLogin(plain.Auth{User: user, Pass: password}.AsMechanism(), user), nil
	case SCRAMSHA256:
		return NewLogin(scram.Auth{User: user, Pass: password}.AsSha256Mechanism(), user), nil
	case SCRAMSHA512:
		return NewLogin(scram.Auth{User: user, Pass: password}.AsSha512Mechanism(), user), nil
	}
	return nil, fmt.Errorf("the SASL mechanism %q is not supported with a password; use PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512", mechanism)
}

// Name returns the name of the mechanism.
func (l *Login) Name() string { return l.mechanism.Name() }

// User returns the name that the client claims.
func (l *Login) User() string { return l.user }

// Authenticate starts an exchange and returns the client's first message.
func (l *Login) Authenticate(ctx context.Context, host string) (franz.Session, []byte, error) {
	l.starting.Add(1)
	defer l.starting.Add(-1)
	return l.mechanism.Authenticate(ctx, host)
}

// ErrNoTicketYet is the cause for a caller whose own time is up while AwaitsTicket holds.
var ErrNoTicketYet = &LoginError{Cause: "no Kerberos ticket has arrived in time",
	Remedy: "check that this host reaches DNS and the KDCs of krb5.conf", Unreachable: true}

// AwaitsTicket reports whether l, which may be nil, is waiting for the KDC and not for its server.
func (l *Login) AwaitsTicket() bool { return l != nil && l.Name() == GSSAPI && l.starting.Load() > 0 }
