package zkstore_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	franz "github.com/twmb/franz-go/pkg/sasl"

	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
	"github.com/zkcontroller/zkcontroller/internal/security/digestmd5"
	"github.com/zkcontroller/zkcontroller/internal/security/sasl"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// scripted has the steps of GSSAPI, with tokens of DIGEST-MD5 that the embedded server takes.
type scripted struct {
	user string                      // the name that the server derives from the principal
	kdc  func(context.Context) error // nil answers at once
}

func (scripted) Name() string { return sasl.GSSAPI }

func (m scripted) Authenticate(ctx context.Context, _ string) (franz.Session, []byte, error) {
	if m.kdc != nil {
		return m, nil, m.kdc(ctx)
	}
	return m, nil, nil
}

func (m scripted) Challenge(token []byte) (bool, []byte, error) {
	last, _, err := digestmd5.Respond(string(token), m.user, "s3cr3t", "nonce")
	return true, []byte(last), err
}

// as returns opt with a Kerberos login.
func (m scripted) as(principal string, opt zkstore.Options) zkstore.Options {
	opt.Kerberos = sasl.NewLogin(m, principal)
	return opt
}

var kdcDown = &sasl.LoginError{Cause: "no KDC answers", Unreachable: true}

func TestKerberosOnEveryConnection(t *testing.T) {
	var down atomic.Bool
	var failed atomic.Int32
	mechanism := scripted{"kafka", func(context.Context) error {
		if down.Load() {
			failed.Add(1)
			return kdcDown
		}
		return nil
	}}
	proxy, box := testenv.NewProxy(t, serve(t, lockedAccess("sasl"), nil)[0]), newInbox()
	s := open(t, mechanism.as("kafka/h1@R", zkstore.Options{Servers: []string{proxy.Addr()}, Chroot: "/kafka", SessionTimeout: time.Hour, SecureACL: true}), box.notify)
	paths := grow(t, s, 30)
	await(t, "a read over the bulk connection", func() bool {
		before := s.Stats().Requests
		read(t, s, gets(paths, true)...)
		return s.Stats().Requests-before < int64(len(paths))
	})
	down.Store(true)
	proxy.Drop()
	await(t, "several attempts", func() bool { return failed.Load() > 4 && s.Stats().Disconnects > 0 })
	down.Store(false)
	mustApply(t, s, zkpaths.Unfenced, set(paths[0], "again", 0))
	box.await(t, zkpaths.Notice{Type: zkpaths.NodeDataChanged, Path: paths[0]})
}

func TestReadsDoNotWaitForTheKDC(t *testing.T) {
	var hangs atomic.Bool
	s := open(t, scripted{"kafka", func(ctx context.Context) error {
		if hangs.Load() {
			<-ctx.Done()
		}
		return ctx.Err()
	}}.as("kafka@R", zkstore.Options{Servers: serve(t, lockedAccess("sasl"), nil), SessionTimeout: time.Hour}), nil)
	hangs.Store(true)
	for _, n := range read(t, s, gets(grow(t, s, 30), false)...) {
		if n.Code != zkpaths.OK {
			t.Fatal(n.Code)
		}
	}
}

func TestAnOutageOfTheKDCIsWaitedForOnce(t *testing.T) {
	answers := make(chan error, 1)
	answers <- nil // for the main connection
	s := open(t, scripted{"kafka", func(ctx context.Context) error {
		select {
		case err := <-answers:
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	}}.as("kafka@R", zkstore.Options{Servers: serve(t, lockedAccess("sasl"), nil), SessionTimeout: time.Hour}), nil)
	if err := s.BulkTicket(t.Context()); err != sasl.ErrNoTicketYet {
		t.Fatal(err)
	}
	impatient, cancel := context.WithCancel(t.Context()) // an attempt that waits returns its error
	cancel()
	for _, answer := range []error{kdcDown, kdcDown, nil} {
		err := s.BulkTicket(impatient)
		if err != sasl.ErrNoTicketYet {
			t.Fatalf("while the KDC is silent: %v", err)
		}
		answers <- answer
		await(t, "the KDC's answer", func() bool {
			err = s.BulkTicket(impatient)
			return err != sasl.ErrNoTicketYet
		})
		if err != answer {
			t.Fatalf("got %v, want %v", err, answer)
		}
	}
}

func TestKerberosFailures(t *testing.T) {
	server := serve(t, lockedAccess(), nil)
	lenient := newTamper(t, server[0])
	lenient.onReply(func(_ *relay, op int32, h zkwire.ReplyHeader, body []byte) (zkwire.ReplyHeader, []byte) {
		if op == zkwire.OpSASL {
			body = []byte{255, 255, 255, 255}
		}
		return h, body
	})
	fails := func(err error) scripted { return scripted{"kafka", func(context.Context) error { return err }} }
	for _, tc := range []struct {
		servers   []string
		mechanism scripted
		refused   bool
		want      string
	}{
		{server, scripted{user: "nobody"}, true, "refused the Kerberos ticket of kafka@R"},
		{[]string{lenient.addr()}, scripted{user: "kafka"}, true, "did not confirm"},
		{server, fails(&sasl.LoginError{Cause: "unknown principal"}), true, "unknown principal"},
		{server, fails(kdcDown), false, "no KDC answers"},
	} {
		opt := tc.mechanism.as("kafka@R", zkstore.Options{Servers: tc.servers, SessionTimeout: time.Hour})
		opt.Mode.FailFast = true
		_, err := zkstore.Dial(t.Context(), opt, nil)
		if err == nil || errors.Is(err, zkstore.ErrRefused) != tc.refused || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%v, want %q", err, tc.want)
		}
	}

	ctx, timeUp := context.WithCancel(t.Context())
	silent := scripted{"kafka", func(ctx context.Context) error { timeUp(); <-ctx.Done(); return ctx.Err() }}
	_, err := zkstore.Dial(ctx, silent.as("kafka@R", zkstore.Options{Servers: server}), nil)
	if err == nil || !strings.Contains(err.Error(), "no Kerberos ticket") {
		t.Errorf("a silent KDC: %v", err)
	}
}

func TestKerberosIdentity(t *testing.T) {
	access := zkserver.Access{SASL: true, SASLSupers: []string{"root"}, SASLUsers: map[string]string{"kafka": "s3cr3t", "other": "s3cr3t", "root": "s3cr3t"}}
	opt := zkstore.Options{Servers: serve(t, access, nil), SessionTimeout: time.Hour, SecureACL: true, SASL: kafkaUser}
	mustApply(t, open(t, opt, nil), zkpaths.Unfenced, create("/brokers", ""), create("/brokers/ids", ""), create("/brokers/ids/1", ""))
	for _, tc := range []struct{ principal, seenAs, want string }{
		{"kafka/h2@R", "kafka", ""},
		{"svc-kafka@R", "kafka", ""},
		{"kafka/h2@R", "other", "kerberos.removeHostFromPrincipal"},
		{"root@R", "root", "that the brokers may not write"},
	} {
		err := open(t, scripted{user: tc.seenAs}.as(tc.principal, opt), nil).CheckIdentity(t.Context())
		if (err == nil) != (tc.want == "") || err != nil && !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s as %s: %v, want %q", tc.principal, tc.seenAs, err, tc.want)
		}
	}
}
