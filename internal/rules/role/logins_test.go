package role

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// serving returns b with the listener CLIENTS alone, and a protocol version at which it needs no controller's listener.
func (b Broker) serving(p kafka.SecurityProtocol) Broker {
	b.Listeners, b.Protocols, b.Version = []string{"CLIENTS"}, map[string]kafka.SecurityProtocol{"CLIENTS": p}, 4
	delete(b.Settings, "inter.broker.protocol.version")
	return b
}

// overriding returns b with dynamic settings, given as keys and values in turn.
func (b Broker) overriding(pairs ...string) Broker {
	b.Dynamic = map[string]string{}
	for i := 0; i < len(pairs); i += 2 {
		b.Dynamic[pairs[i]] = pairs[i+1]
	}
	return b
}

func TestListenersMustDemandTheBrokersLogins(t *testing.T) {
	type brokers = []Broker
	type logins = map[string]Login
	const ownKey = "listener.name.clients.ssl.client.auth"
	open, sasl, tls := Login{Protocol: kafka.Plaintext}, Login{Protocol: kafka.SASLPlaintext}, Login{Protocol: kafka.SSL}
	saslBroker, openBroker := answered().serving(kafka.SASLPlaintext), answered().serving(kafka.Plaintext)
	mutual := answered(clientAuthKey, "required").serving(kafka.SSL)
	oneWay := answered(clientAuthKey, "none").serving(kafka.SSL)
	const refused = "refuse closed login:harm"
	for _, c := range []struct {
		name    string
		brokers brokers
		logins  logins
		edit    edit
		want    string
	}{
		{"the same protocol", brokers{saslBroker}, logins{"CLIENTS": sasl}, nil, "lead"},
		{"no login", brokers{saslBroker}, logins{"CLIENTS": open}, nil, refused},
		{"a login that the brokers lack", brokers{openBroker}, logins{"CLIENTS": sasl}, nil, refused},
		{"no login, and active", brokers{saslBroker}, logins{"CLIENTS": open}, held(We, 0), refused},
		{"no login, and nobody else", brokers{saslBroker.noCandidate()}, logins{"CLIENTS": open}, nil, refused},
		{"no login, and unsafe", brokers{saslBroker}, logins{"CLIENTS": open}, unsafe, "lead login:overridden"},
		{"no login, and no answer yet", brokers{silent(Asking, 0).serving(kafka.SASLSSL)}, logins{"CLIENTS": open}, nil, "wait asking closed"},
		{"no login for the brokers that were", nil, logins{"CLIENTS": open}, former(saslBroker), refused},
		{"a rolling change", brokers{openBroker, saslBroker}, logins{"CLIENTS": sasl}, nil, "lead"},

		{"a certificate on both sides", brokers{mutual}, logins{"CLIENTS": {kafka.SSL, true}}, nil, "lead"},
		{"no certificate", brokers{mutual}, logins{"CLIENTS": tls}, nil, refused},
		{"no certificate, and a broker starts", brokers{mutual, silent(Unreachable, 0).serving(kafka.SSL)}, logins{"CLIENTS": tls}, nil, refused},
		{"a certificate that is only requested", brokers{answered(clientAuthKey, "requested").serving(kafka.SSL)}, logins{"CLIENTS": tls}, nil, "lead"},
		{"the listener's own key wins", brokers{answered(clientAuthKey, "required", ownKey, "none").serving(kafka.SSL)}, logins{"CLIENTS": tls}, nil, "lead"},
		{"the general key with SASL", brokers{answered(clientAuthKey, "required").serving(kafka.SASLSSL)}, logins{"CLIENTS": {Protocol: kafka.SASLSSL}}, nil, "lead"},
		{"the own key with SASL", brokers{answered(ownKey, "REQUIRED").serving(kafka.SASLSSL)}, logins{"CLIENTS": {Protocol: kafka.SASLSSL}}, nil, refused},
		{"the own key without TLS", brokers{answered(ownKey, "required").serving(kafka.Plaintext)}, logins{"CLIENTS": open}, nil, "lead"},

		{"a dynamic own key", brokers{oneWay.overriding(ownKey, "required")}, logins{"CLIENTS": tls}, nil, refused},
		{"a dynamic general key", brokers{oneWay.overriding(clientAuthKey, "required")}, logins{"CLIENTS": tls}, nil, refused},
		{"a dynamic key on both sides", brokers{oneWay.overriding(ownKey, "required")}, logins{"CLIENTS": {kafka.SSL, true}}, nil, "lead"},
		{"a dynamic own key wins", brokers{oneWay.overriding(clientAuthKey, "required", ownKey, "none")}, logins{"CLIENTS": tls}, nil, "lead"},
		{"the file's own key wins", brokers{answered(ownKey, "none").serving(kafka.SSL).overriding(clientAuthKey, "required")}, logins{"CLIENTS": tls}, nil, "lead"},
		{"the file may still be in force", brokers{mutual.overriding(ownKey, "none")}, logins{"CLIENTS": tls}, nil, refused},
		{"a dynamic own key with SASL", brokers{answered().serving(kafka.SASLSSL).overriding(ownKey, "required")}, logins{"CLIENTS": {Protocol: kafka.SASLSSL}}, nil, refused},
		{"a further listener beside a dynamic key", brokers{oneWay.overriding(ownKey, "required")}, logins{"CLIENTS": {kafka.SSL, true}, "PLAINTEXT": open}, nil, refused},

		{"a further open listener", brokers{saslBroker}, logins{"CLIENTS": sasl, "PLAINTEXT": open}, nil, refused},
		{"a further one with only TLS", brokers{saslBroker}, logins{"CLIENTS": sasl, "SSL": tls}, nil, refused},
		{"a further one with a login", brokers{saslBroker}, logins{"CLIENTS": sasl, "ADMIN": sasl}, nil, "lead"},
		{"a further one behind ACLs", brokers{saslBroker}, logins{"CLIENTS": sasl, "PLAINTEXT": open}, secured, "lead"},
		{"a further one in an open cluster", brokers{openBroker}, logins{"CLIENTS": open, "PLAINTEXT": open}, nil, "lead"},
		{"no broker so far", nil, logins{"CLIENTS": open}, nil, "lead"},
	} {
		s := Situation{Self: Self{Listeners: []string{"CLIENTS"}, Logins: c.logins}, Brokers: c.brokers}
		if c.edit != nil {
			c.edit(&s)
		}
		if got := Decide(s).brief(); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestGuardThatKeepsTheRoleOpensNoListenerWithoutALogin(t *testing.T) {
	self := Self{Listeners: []string{"CLIENTS"}, Logins: map[string]Login{"CLIENTS": {}}, GuardNeeded: true}
	if v := Decide(Situation{Self: self, Holder: We, Brokers: []Broker{answered().serving(kafka.SASLSSL)}}); v.Action != Lead || !v.Closed {
		t.Errorf("got %+v", v)
	}
}

func TestNoPlaintextListenerIsAdvisedForSecuredBrokers(t *testing.T) {
	b := silent(Mismatch, 0).serving(kafka.SASLSSL)
	b.Version = FeatureRegistration
	reasons := Decide(Situation{Brokers: []Broker{b}}).Reasons
	if len(reasons) == 0 || !strings.Contains(reasons[0].Remedy, "--listener CLIENTS://") {
		t.Errorf("got %+v", reasons)
	}
}
