package zktest_test

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/zkcontroller/zkcontroller/internal/security/certs"
	"github.com/zkcontroller/zkcontroller/internal/tests/certtest"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// suiteJAAS has the users of kafka-go's Compose file.
const suiteJAAS = `KafkaServer {
  org.apache.kafka.common.security.scram.ScramLoginModule required username="adminscram" password="admin-secret";
  org.apache.kafka.common.security.plain.PlainLoginModule required username="adminplain" password="admin-secret" user_adminplain="admin-secret";
};`

// suiteOptions returns the options of a fixture with SASL users, and with more settings of the form KEY=VALUE.
func suiteOptions(t *testing.T, settings ...string) []zktest.Option {
	file := filepath.Join(t.TempDir(), "jaas.conf")
	check(t, os.WriteFile(file, []byte(suiteJAAS), 0o600))
	options := []zktest.Option{zktest.Fixture(), zktest.Topic("orders", 1, 3), zktest.Set("zkc.jaas.config", file),
		zktest.Set("sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512")}
	for key, value := range pairs(settings) {
		options = append(options, zktest.Set(key, value))
	}
	return options
}

// produceOn writes a record through a listener.
func produceOn(t *testing.T, c *zktest.Cluster, listener string, options ...kgo.Opt) error {
	t.Helper()
	servers, err := c.BootstrapServersOn(listener)
	check(t, err)
	client := c.Client(t, "", append(options, kgo.SeedBrokers(strings.Split(servers, ",")...))...)
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := client.Ping(ctx); err != nil { // a producer would retry a failed login
		return err
	}
	return client.ProduceSync(ctx, &kgo.Record{Topic: "orders"}).FirstErr()
}

var plainUser = kgo.SASL(plain.Auth{User: "adminplain", Pass: "admin-secret"}.AsMechanism())

func TestSuiteLogins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := zktest.StartCluster(t, append(suiteOptions(t, "listeners=SASL_PLAINTEXT://:9093,PLAINTEXT://:9092",
			"authorizer.class.name=kafka.security.authorizer.AclAuthorizer", "allow.everyone.if.no.acl.found=true"), zktest.InMemory())...)
		admin := kadm.NewClient(c.Client(t, ""))
		for _, mechanism := range []kadm.ScramMechanism{kadm.ScramSha256, kadm.ScramSha512} {
			altered, err := admin.AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{{User: "adminscram", Mechanism: mechanism, Iterations: 4096, Password: "admin-secret"}})
			check(t, errors.Join(err, altered.Error()))
		}
		for name, login := range map[string]func(password string) sasl.Mechanism{
			"PLAIN":         func(p string) sasl.Mechanism { return plain.Auth{User: "adminplain", Pass: p}.AsMechanism() },
			"SCRAM-SHA-256": func(p string) sasl.Mechanism { return scram.Auth{User: "adminscram", Pass: p}.AsSha256Mechanism() },
			"SCRAM-SHA-512": func(p string) sasl.Mechanism { return scram.Auth{User: "adminscram", Pass: p}.AsSha512Mechanism() },
		} {
			if err := produceOn(t, c, "SASL_PLAINTEXT", kgo.SASL(login("admin-secret"))); err != nil {
				t.Errorf("%s: %v", name, err)
			}
			if err := produceOn(t, c, "SASL_PLAINTEXT", kgo.SASL(login("wrong"))); !errors.Is(err, kerr.SaslAuthenticationFailed) {
				t.Errorf("%s with a wrong password: %v", name, err)
			}
		}
		if produceOn(t, c, "SASL_PLAINTEXT") == nil {
			t.Error("a client without a login was served")
		}
	})
}

func TestCallsWithSecuredListeners(t *testing.T) {
	t.Parallel()
	const onlySASL = "listeners=SASL_PLAINTEXT://:9093 security.inter.broker.protocol=SASL_PLAINTEXT "
	const authorizer = " authorizer.class.name=kafka.security.authorizer.AclAuthorizer super.users=User:adminplain;User:adminscram"
	for name, settings := range map[string]string{
		"plain between brokers": "listeners=PLAINTEXT://:9092,SASL_PLAINTEXT://:9093",
		"PLAIN between brokers": onlySASL + "sasl.mechanism.inter.broker.protocol=PLAIN" + authorizer,
		"SCRAM between brokers": onlySASL + "sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512" + authorizer,
		"control plane": "listeners=CONTROL://:9091,PLAINTEXT://:9092,SASL_PLAINTEXT://:9093 control.plane.listener.name=CONTROL " +
			"listener.security.protocol.map=CONTROL:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT",
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx := t.Context()
				c := zktest.StartCluster(t, append(suiteOptions(t, strings.Fields(settings)...), zktest.InMemory())...)
				produce := func(options ...kgo.Opt) error {
					return produceOn(t, c, "SASL_PLAINTEXT", append(options, plainUser)...)
				}

				added, err := c.AddBroker(ctx, "")
				check(t, err)
				check(t, c.MoveLeader(ctx, "orders", 0, added))
				_, err = c.ChangeAddress(ctx, added)
				check(t, err)
				check(t, c.MoveLeader(ctx, "orders", 0, added))
				check(t, produce())

				check(t, c.Kill(ctx, added))
				check(t, produce())
				check(t, c.Restart(ctx, added))
				check(t, c.Restart(ctx, 1))

				check(t, c.FailRequests(zktest.Requests{API: "Produce"}, "INVALID_RECORD"))
				if err := produce(); !errors.Is(err, kerr.InvalidRecord) {
					t.Errorf("under a fault: %v", err)
				}
				if losses, err := c.LostRecords(ctx); err != nil || len(losses) > 0 {
					t.Errorf("lost records: %v, %v", losses, err)
				}
				check(t, c.DeleteTopic(ctx, "orders"))
			})
		})
	}
}

// Neither the brokers nor their clients may stumble over the host that the fixture has chosen.
func TestSuiteCertificateForLocalhost(t *testing.T) {
	ca := certtest.NewAuthority(t)
	id := ca.Issue(t, "kafka", certtest.Hosts("localhost"))
	c := zktest.StartCluster(t, suiteOptions(t, "listeners=SASL_SSL://:9093,SSL://:9094", "inter.broker.listener.name=SSL",
		"ssl.keystore.type=PEM", "ssl.keystore.key="+certs.KeyPEM(id.Certificate), "ssl.keystore.certificate.chain="+certs.ChainPEM(id.Certificate),
		"ssl.truststore.type=PEM", "ssl.truststore.location="+ca.TrustStore(t, "PEM"))...)
	dialer := &tls.Dialer{NetDialer: &net.Dialer{}, Config: ca.Config()}
	check(t, produceOn(t, c, "SASL_SSL", plainUser, kgo.Dialer(dialer.DialContext)))
}

func TestListenersThatAreRefused(t *testing.T) {
	const both = "listeners=PLAINTEXT://:9092,SASL_PLAINTEXT://:9093"
	for want, options := range map[string][]zktest.Option{
		"Secure makes its own listeners": append(suiteOptions(t, both), zktest.Secure()),
		"would protect nothing":          suiteOptions(t, "listeners=PLAINTEXT://:9092"),
		"give a Fixture a secured":       suiteOptions(t, both)[1:],
		"add it to super.users":          suiteOptions(t, both, "authorizer.class.name=kafka.security.authorizer.AclAuthorizer"),
		"give one entry of the form":     suiteOptions(t, both, `listener.name.sasl_plaintext.plain.sasl.jaas.config=Module required user_a="admin-secret`),
	} {
		c, err := zktest.NewCluster(t.Context(), append(options, zktest.InMemory())...)
		if err == nil {
			check(t, c.Close())
		}
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "admin-secret") {
			t.Errorf("got %v, want an error with %q and no password", err, want)
		}
	}
}
