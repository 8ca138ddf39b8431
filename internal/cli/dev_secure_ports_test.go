package cli

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline/feed"
	"github.com/zkcontroller/zkcontroller/internal/node/devsecurity"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/security/certs"
	"github.com/zkcontroller/zkcontroller/internal/security/sasl"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// The outcomes of an attempt to use a port.
const (
	portRejects = "not authenticated"
	portDenies  = "not authorized"
	portServes  = "served"
)

// portAttempt is a client's credentials and their expected outcome.
type portAttempt struct {
	name string
	wire.ClientSecurity
	want string
}

// trusting returns a configuration that trusts the cluster and has no certificate.
func (d *secureDev) trusting() *tls.Config {
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(d.read("ca.pem"))
	return config
}

// presenting returns a configuration that sends c whichever authorities the server names.
func (d *secureDev) presenting(c tls.Certificate) wire.ClientSecurity {
	config := d.trusting()
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &c, nil }
	return wire.ClientSecurity{TLS: config}
}

func (d *secureDev) certificate(file string) tls.Certificate {
	c, err := tls.X509KeyPair(d.read(file), d.read(file))
	d.check(err)
	return c
}

// certificateAttempts returns the attempts at a port that serves CN=name. others is the outcome for other users.
func (d *secureDev) certificateAttempts(name, others string) []portAttempt {
	issue := func(issuer tls.Certificate, name string, valid time.Duration, options ...certs.Option) tls.Certificate {
		c, err := certs.Issue(issuer, name, time.Now().Add(valid), options...)
		d.check(err)
		return c
	}
	own, alice := d.certificate("ca-key.pem"), d.certificate("alice.pem")
	foreign := issue(tls.Certificate{}, own.Leaf.Subject.CommonName, time.Hour, certs.Authority)
	right := issue(own, name, time.Hour)
	return []portAttempt{
		{"no TLS", wire.ClientSecurity{}, portRejects},
		{"no certificate", wire.ClientSecurity{TLS: d.trusting()}, portRejects},
		{"wrong key", d.presenting(tls.Certificate{Certificate: right.Certificate, PrivateKey: alice.PrivateKey}), portRejects},
		{"expired", d.presenting(issue(own, name, -time.Hour)), portRejects},
		{"foreign", d.presenting(issue(foreign, name, time.Hour)), portRejects},
		{"signed by a user", d.presenting(issue(alice, name, time.Hour)), portRejects},
		{"no rights", d.presenting(d.certificate("nobody.pem")), others},
		{"other rights", d.presenting(alice), others},
		{"right", d.presenting(right), portServes},
	}
}

// loginAttempts returns the attempts at a SASL listener. config is nil for SASL_PLAINTEXT.
func (d *secureDev) loginAttempts(config *tls.Config) []portAttempt {
	own, err := devsecurity.New(devsecurity.Options{Dir: d.dir})
	d.check(err)
	foreign, err := devsecurity.New(devsecurity.Options{})
	d.check(err)
	with := func(login *sasl.Login, err error) wire.ClientSecurity {
		d.check(err)
		return wire.ClientSecurity{TLS: config, SASL: login}
	}
	token := func(user, password, seconds string) wire.ClientSecurity {
		return with(sasl.TokenLogin(map[string]string{
			"unsecuredLoginStringClaim_sub": user, "unsecuredLoginStringClaim_password": password, "unsecuredLoginLifetimeSeconds": seconds}))
	}
	all := []portAttempt{
		{"no TLS and no login", wire.ClientSecurity{}, portRejects},
		{"certificate but no login", d.presenting(d.certificate("admin.pem")), portRejects},
		{"token without password", with(sasl.TokenLogin(map[string]string{"unsecuredLoginStringClaim_sub": "admin"})), portRejects},
		{"token of the nodes", token("CN=kafka", "", "3600"), portRejects},
		{"expired token", token("admin", own.Password("admin"), "-60"), portRejects},
	}
	for _, mechanism := range []string{sasl.Plain, sasl.SCRAMSHA256, sasl.SCRAMSHA512, sasl.OAuthBearer} {
		as := func(user, password string) wire.ClientSecurity {
			if mechanism == sasl.OAuthBearer {
				return token(user, password, "3600")
			}
			return with(sasl.PasswordLogin(mechanism, user, password))
		}
		all = append(all,
			portAttempt{mechanism + " wrong", as("admin", own.Password("alice")), portRejects},
			portAttempt{mechanism + " foreign", as("admin", foreign.Password("admin")), portRejects},
			portAttempt{mechanism + " other rights", as("alice", own.Password("alice")), portDenies},
			portAttempt{mechanism + " right", as("admin", own.Password("admin")), portServes})
	}
	return all
}

// portUse uses a port. Its error says why the outcome is not portServes.
type portUse func(ctx context.Context, address string, s wire.ClientSecurity) error

var errNotAuthorized = errors.New(portDenies)

func (d *secureDev) tryPort(name, address string, use portUse, attempts []portAttempt) {
	for _, a := range attempts {
		d.Run(name+"/"+a.name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			got, err := portRejects, use(ctx, address, a.ClientSecurity)
			if err == nil {
				got = portServes
			} else if errors.Is(err, errNotAuthorized) {
				got = portDenies
			}
			if got != a.want || ctx.Err() != nil {
				t.Errorf("%s (%v), want %s", got, err, a.want)
			}
		})
	}
}

// useKafka sends a request that needs a right on the cluster. Any answer but a denial counts as served.
func useKafka(ctx context.Context, address string, s wire.ClientSecurity) error {
	conn, err := wire.Dial(ctx, address, wire.DialOptions{Security: &s})
	if err != nil {
		return err
	}
	defer conn.Close()
	resp, err := conn.Request(ctx, &kmsg.ListPartitionReassignmentsRequest{TimeoutMillis: 60_000})
	if err == nil && kafka.ErrorCode(resp.(*kmsg.ListPartitionReassignmentsResponse).ErrorCode) == kafka.ClusterAuthorizationFailed {
		return errNotAuthorized
	}
	return err
}

// useAdminRoute returns a use of "METHOD PATH".
func useAdminRoute(route string) portUse {
	return func(ctx context.Context, address string, s wire.ClientSecurity) error {
		method, path, _ := strings.Cut(route, " ")
		req, err := http.NewRequestWithContext(ctx, method, "http://"+address+path, strings.NewReader(`{"broker":1,"op":"status"}`))
		if err != nil {
			return err
		}
		resp, err := cmdutil.AdminPortTransport{TLS: s.TLS}.RoundTrip(req)
		switch {
		case err != nil && strings.Contains(err.Error(), "on the cluster"):
			return errNotAuthorized
		case err != nil:
			return err
		}
		defer resp.Body.Close()
		if resp.StatusCode != http.StatusOK && resp.StatusCode != http.StatusConflict { // there is no migration
			return errors.New(resp.Status)
		}
		return nil
	}
}

// useZnodes succeeds if it can read credentials or change a znode of Kafka.
func useZnodes(ctx context.Context, address string, s wire.ClientSecurity) error {
	session, err := zkstore.Dial(ctx, zkstore.Options{Servers: []string{address}, TLS: s.TLS, Log: logging.Discard(logrus.InfoLevel)}, nil)
	if err != nil {
		return err
	}
	defer session.Close(ctx)
	read, readErr := session.Read(ctx, []zkpaths.Read{{Op: zkpaths.GetData, Path: zkpaths.ConfigUsers + "/admin"}})
	set, setErr := session.Write(ctx, zkpaths.Unfenced, []zkpaths.Write{{Op: zkpaths.Set, Path: zkpaths.BrokerIDs, Version: zkpaths.AnyVersion}})
	if readErr == nil && read[0].Code == zkpaths.OK || setErr == nil && set[0].Code == zkpaths.OK {
		return nil
	}
	return errNotAuthorized
}

func useFourLetterWord(ctx context.Context, address string, s wire.ClientSecurity) error {
	raw, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return err
	}
	defer raw.Close()
	defer context.AfterFunc(ctx, func() { raw.Close() })()
	conn := raw
	if s.TLS != nil {
		config := s.TLS.Clone()
		config.ServerName = "localhost"
		conn = tls.Client(raw, config)
	}
	_, _ = io.WriteString(conn, "srvr\n") // the read fails too
	if answer, err := io.ReadAll(conn); !strings.Contains(string(answer), "Mode: standalone") {
		return errors.Join(fmt.Errorf("the answer is %q", answer), err)
	}
	return nil
}

// Every port of dev --secure is tried with no, wrong, expired and foreign credentials, with
// rights for something else, and with the right ones.
func TestEverySecuredPort(t *testing.T) {
	d := startSecureDev(t, "--log-level=error", "--topic=pay", "--config", testenv.PropertiesFile(t, "connection.failed.authentication.delay.ms=0"))
	asAdmin := d.certificateAttempts("admin", portDenies)
	for listener, attempts := range map[string][]portAttempt{
		"SASL_SSL": d.loginAttempts(d.trusting()), "SASL_PLAINTEXT": d.loginAttempts(nil),
		"SSL": asAdmin, "INTERNAL": d.certificateAttempts("kafka", portDenies),
	} {
		broker, controller := `^Listener +`+listener+` (\S+)`, `^Listener +`+listener+` .*controller (\S+)\)`
		if listener == "SASL_SSL" {
			broker, controller = `^Brokers +(\S+)`, `^Controller +(\S+)`
		}
		d.tryPort("broker/"+listener, d.printed(broker), useKafka, attempts)
		d.tryPort("controller/"+listener, d.printed(controller), useKafka, attempts)
	}
	d.tryPort("ZooKeeper/znodes", d.zooKeeper, useZnodes, d.certificateAttempts("admin", portRejects))
	d.tryPort("ZooKeeper/srvr", d.zooKeeper, useFourLetterWord, d.certificateAttempts("admin", portRejects))
	for _, route := range []string{"GET /metrics", "GET /livez", "GET /readyz"} {
		d.tryPort("admin/"+route, d.admin, useAdminRoute(route), d.certificateAttempts("admin", portServes))
	}
	needs := map[string]kmsg.ACLOperation{"GET " + feed.Path: kmsg.ACLOperationDescribe, "POST /fault": kmsg.ACLOperationAlter,
		"POST /kraft/migrate": kmsg.ACLOperationAlter, "GET /debug/pprof/": kmsg.ACLOperationAlter, "GET /debug/pprof/cmdline": kmsg.ACLOperationAlter,
		"GET /": kmsg.ACLOperationAlter, "GET /actions": kmsg.ACLOperationAlter, "GET /api/v1/cluster": kmsg.ACLOperationAlter,
		"GET /partition/pay-0": kmsg.ACLOperationAlter, "GET /groups": kmsg.ACLOperationAlter,
		"GET /api/v1/znodes/config/users": kmsg.ACLOperationAlter, "POST /fixture/faults": kmsg.ACLOperationAlter, "GET /fixture/timeline": kmsg.ACLOperationAlter}
	for route := range needs {
		d.tryPort("admin/"+route, d.admin, useAdminRoute(route), asAdmin)
	}
	for _, granted := range []kmsg.ACLOperation{kmsg.ACLOperationDescribe, kmsg.ACLOperationAlter} {
		d.ask(&kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{{
			ResourceType: kmsg.ACLResourceTypeCluster, ResourceName: "kafka-cluster", ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
			Principal: "User:nobody", Host: "127.0.0.1", Operation: granted, PermissionType: kmsg.ACLPermissionTypeAllow}}})
		for route, op := range needs {
			a := portAttempt{"granted " + granted.String(), d.presenting(d.certificate("nobody.pem")), portDenies}
			if granted == op || granted == kmsg.ACLOperationAlter {
				a.want = portServes
			}
			d.tryPort("admin/"+route, d.admin, useAdminRoute(route), []portAttempt{a})
		}
	}
}
