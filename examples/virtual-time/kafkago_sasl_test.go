package virtualtime

import (
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/sha512"
	"errors"
	"hash"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/segmentio/kafka-go"
	"github.com/segmentio/kafka-go/sasl"
	"github.com/segmentio/kafka-go/sasl/plain"
	"github.com/segmentio/kafka-go/sasl/scram"

	"github.com/zkcontroller/zkcontroller/zktest"
)

// The listeners, users and mechanisms are those of kafka-go's own SASL tests.
func TestKafkaGoLogins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const prefix, modules = "listener.name.sasl_plaintext.", "org.apache.kafka.common.security."
		c := zktest.StartCluster(t, zktest.Fixture(), zktest.InMemory(), zktest.Topic("orders", 1, 3),
			zktest.Set("listeners", "PLAINTEXT://:9092,SASL_PLAINTEXT://:9093"),
			zktest.Set("sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512"),
			zktest.Set(prefix+"plain.sasl.jaas.config", modules+`plain.PlainLoginModule required user_adminplain="admin-secret";`),
			zktest.Set(prefix+"scram-sha-256.sasl.jaas.config", modules+"scram.ScramLoginModule required;"),
			zktest.Set(prefix+"scram-sha-512.sasl.jaas.config", modules+"scram.ScramLoginModule required;"))
		addSCRAMUser(t, c, kafka.ScramMechanismSha256, sha256.New)
		addSCRAMUser(t, c, kafka.ScramMechanismSha512, sha512.New)
		servers, err := c.BootstrapServersOn("SASL_PLAINTEXT")
		check(t, err)

		for password, want := range map[string]error{"admin-secret": nil, "badpassword": kafka.SASLAuthenticationFailed} {
			logins := []sasl.Mechanism{plain.Mechanism{Username: "adminplain", Password: password}}
			for _, algorithm := range []scram.Algorithm{scram.SHA256, scram.SHA512} {
				login, err := scram.Mechanism(algorithm, "adminscram", password)
				check(t, err)
				logins = append(logins, login)
			}
			for _, login := range logins {
				dialer := kafka.Dialer{SASLMechanism: login, DialFunc: c.DialKafka}
				conn, err := dialer.DialLeader(t.Context(), "tcp", strings.Split(servers, ",")[0], "orders", 0)
				if !errors.Is(err, want) {
					t.Errorf("%s with %s: %v, want %v", login.Name(), password, err, want)
				}
				if err == nil {
					check(t, conn.Close())
				}
			}
		}
	})
}

// addSCRAMUser creates adminscram on the plain listener.
func addSCRAMUser(t *testing.T, c *zktest.Cluster, mechanism kafka.ScramMechanism, newHash func() hash.Hash) {
	const iterations = 4096
	salt := []byte("salt")
	salted, err := pbkdf2.Key(newHash, "admin-secret", salt, iterations, newHash().Size())
	check(t, err)
	transport := &kafka.Transport{Dial: c.DialKafka}
	defer transport.CloseIdleConnections()
	client := kafka.Client{Addr: kafka.TCP(c.Bootstrap()...), Transport: transport}
	answer, err := client.AlterUserScramCredentials(t.Context(), &kafka.AlterUserScramCredentialsRequest{
		Upsertions: []kafka.UserScramCredentialsUpsertion{
			{Name: "adminscram", Mechanism: mechanism, Iterations: iterations, Salt: salt, SaltedPassword: salted},
		},
	})
	check(t, err)
	check(t, answer.Results[0].Error)
}
