package sasl

import (
	"context"
	"errors"
	"fmt"

	franz "github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// Login is a client's mechanism and credentials. It can also be passed to kgo.SASL.
type Login struct {
	mechanism franz.Mechanism
	user      string
}

// PasswordLogin returns a Login for PLAIN or SCRAM.
func PasswordLogin(mechanism, user, password string) (*Login, error) {
	if user == "" || password == "" {
		return nil, errors.New(mechanism + " needs a username and a password")
	}
	switch mechanism {
	case Plain:
		return &Login{plain.Auth{User: user, Pass: password}.AsMechanism(), user}, nil
	case SCRAMSHA256:
		return &Login{scram.Auth{User: user, Pass: password}.AsSha256Mechanism(), user}, nil
	case SCRAMSHA512:
		return &Login{scram.Auth{User: user, Pass: password}.AsSha512Mechanism(), user}, nil
	}
	return nil, fmt.Errorf("the SASL mechanism %q is not supported with a password; use PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512", mechanism)
}

// Name returns the name of the mechanism.
func (l *Login) Name() string { return l.mechanism.Name() }

// User returns the name that the client claims.
func (l *Login) User() string { return l.user }

// Authenticate starts an exchange and returns the client's first message.
func (l *Login) Authenticate(ctx context.Context, host string) (franz.Session, []byte, error) {
	return l.mechanism.Authenticate(ctx, host)
}
