package readiness

import (
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/krafttest"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func plainLogin(listener, password string) string {
	return listenerKey(listener, "plain.sasl.jaas.config") + `=org.apache.kafka.common.security.plain.PlainLoginModule required username="kafka" password="` +
		password + `" user_kafka="` + krafttest.Secret + `";`
}

func with(base []string, more ...string) []string { return slices.Concat(base, more) }

var (
	saslListener       = []string{keyInterBrokerListener + "=INTERNAL", keyProtocols + "=INTERNAL:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"}
	saslMechanism      = with(saslListener, keyMechanisms+"=PLAIN", keyBrokerMechanism+"=PLAIN")
	saslBetweenBrokers = with(saslMechanism, plainLogin("INTERNAL", krafttest.Secret))
)

// listeningWith returns the base tree with brokers whose only listener is INTERNAL.
func listeningWith(protocol kafka.SecurityProtocol) *treetest.Builder {
	g := krafttest.Base()
	for id := kafka.BrokerID(1); id <= 3; id++ {
		b := kafka.Broker{ID: id, Endpoints: []kafka.Endpoint{{Listener: "INTERNAL", Protocol: protocol, Host: "k.example.net", Port: 9090 + int32(id)}}}
		g.Set(zkpaths.BrokerPath(id), zkpaths.EncodeBroker(zkpaths.Registration{Broker: b, JMXPort: -1, Timestamp: treetest.Mtime}))
	}
	return g
}

type loginCase struct {
	name               string
	broker, controller []string
	want, text         string
}

func runLoginCases(t *testing.T, g *treetest.Builder, cases ...loginCase) {
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			expectText(t, expect(t, g.Tree, withFiles(t, broker(c.broker...), controller(c.controller...)), c.want), c.text)
		})
	}
}

func TestControllerLogsInToBrokers(t *testing.T) {
	runLoginCases(t, listeningWith(kafka.SASLPlaintext),
		loginCase{"K-047 no SASL keys", saslBetweenBrokers, saslListener, "error broker-login", "is GSSAPI here, but PLAIN"},
		loginCase{"no login", saslBetweenBrokers, saslMechanism, "warning broker-login", "listener.name.internal.plain.sasl.jaas.config"},
		loginCase{"wrong password", saslBetweenBrokers, with(saslMechanism, plainLogin("INTERNAL", "other")), "error broker-login", "not among the users"},
		loginCase{"own check of passwords", with(saslBetweenBrokers, "listener.name.internal.plain.sasl.server.callback.handler.class=a.B"),
			with(saslMechanism, plainLogin("INTERNAL", "other")), "", ""},
		loginCase{"JAAS files", saslMechanism, saslMechanism, "", ""},
		loginCase{"as on the brokers", saslBetweenBrokers, saslBetweenBrokers, "", ""})

	tls := []string{keyInterBrokerListener + "=INTERNAL", keyProtocols + "=INTERNAL:SSL,CONTROLLER:PLAINTEXT"}
	const keys, trust = "ssl.keystore.location=k", "listener.name.internal.ssl.truststore.location=t"
	mutual := with(tls, keys, trust, keyClientAuth+"=required")
	runLoginCases(t, listeningWith(kafka.SSL),
		loginCase{"no stores", mutual, tls, "error broker-login", "requires a client certificate"},
		loginCase{"no trust store", mutual, with(tls, keys), "warning broker-login", "trust store"},
		loginCase{"certificate not required", with(tls, keys, trust), with(tls, trust), "", ""},
		loginCase{"both stores", mutual, with(tls, keys, trust), "", ""})
}

func TestServersRegisterWithTheQuorum(t *testing.T) {
	sasl := []string{keyProtocols + "=PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT"}
	scram := with(sasl, keyMechanisms+"=SCRAM-SHA-512", keyQuorumMechanism+"=SCRAM-SHA-512")
	plain := with(sasl, keyMechanisms+"=PLAIN", keyQuorumMechanism+"=PLAIN", plainLogin("CONTROLLER", krafttest.Secret))
	const (
		old, standard = keyAuthorizer + "=kafka.security.authorizer.AclAuthorizer", keyAuthorizer + "=" + StandardAuthorizer
		everyone      = keyAllowEveryone + "=true"
	)
	open := loginCase{"open on both", []string{old, everyone}, []string{standard, everyone}, "", ""}
	runLoginCases(t, krafttest.Base(), open,
		loginCase{"K-048 SCRAM", scram, scram, "error quorum-login", "no SCRAM users before the copy"},
		loginCase{"broker without a mechanism", sasl, plain, "error quorum-login", "GSSAPI here"},
		loginCase{"PLAIN", plain, plain, "", ""},
		loginCase{"open on brokers only", []string{old, everyone}, []string{standard}, "error authorizer, error quorum-login", keyAllowEveryone + " is false here"},
		loginCase{"open on the controller only", []string{old}, []string{standard, everyone}, "error authorizer", "would allow"},
		loginCase{"neither key", []string{old}, []string{standard}, "error quorum-login", "no ACLs before the copy"},
		loginCase{"other super users", with(plain, old), with(plain, standard, "super.users=User:admin"), "error quorum-login", "not among the super.users"},
		loginCase{"super user", with(plain, old), with(plain, standard, "super.users=User:kafka"), "", ""},
		loginCase{"authorizer on the controller only", nil, []string{standard, everyone}, "warning authorizer", "has none"})

	g := krafttest.Base()
	allow := func(principal string) {
		g.Set(clusterACLs, []byte(`{"version":1,"acls":[{"principal":"`+principal+`","permissionType":"Allow","operation":"ClusterAction","host":"*"}]}`))
	}
	allow("User:kafka")
	runLoginCases(t, g, loginCase{"an ACL closes the cluster", open.broker, open.controller, "error quorum-login", "no ACL of the cluster allows it"})
	allow(anonymous)
	runLoginCases(t, g, open)
}
