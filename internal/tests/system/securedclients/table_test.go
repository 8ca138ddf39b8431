package securedclients

import (
	"cmp"
	"crypto/x509"
	"crypto/x509/pkix"
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/certtest"
)

// scenarios returns the table, the slowest scenarios first.
func scenarios(t *testing.T) []scenario {
	a := authority{t, certtest.NewAuthority(t)}
	return slices.Concat(sessions(a), passwords, wrongPorts(a), authorization, serverCertificates(a), clientCertificates(a))
}

const (
	allMechanisms = "listener.name.client.sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER\n" +
		"listener.name.client.oauthbearer.sasl.jaas.config=" + oauthModule + ` unsecuredLoginStringClaim_sub="admin";`

	wrongPlain = "Authentication failed: Invalid username or password"
	wrongSCRAM = "Authentication failed during authentication due to invalid credentials with SASL mechanism SCRAM-SHA-"
	badToken   = `{"status":"invalid_token"}`
	noNode     = "Timed out waiting for a node assignment. Call: listNodes"

	dropsError = "ok" // librdkafka takes a refused DescribeAcls for an empty list, also Kafka's

	noOption = cannot + "the client has no such option"
	noCall   = cannot + "the client has no such call"
	notEmpty = cannot + "the client rejects empty credentials itself"
)

var (
	alice, bob = user("PLAIN", "alice"), user("PLAIN", "bob")
	carol      = user("SCRAM-SHA-256", "carol")
	anonymous  = []string{"User:ANONYMOUS"}
)

func mistyped(l *login) { l.password = "wrong-pw" }

func bearer(token string) login { return login{mechanism: "OAUTHBEARER", token: token} }

// admitted is a step in which the client is one of the scenario's readers.
func admitted(row string, as login) step { return step{row: row, as: as, do: "topics", want: "ok t1"} }

// refused is a step in which SASL fails with the broker's text.
func refused(row string, as login, text string) step {
	return step{row: row, as: as, do: "brokers",
		java:    "58: … SaslAuthenticationException: " + text,
		rdkafka: "_AUTHENTICATION … SASL authentication error: " + text,
		franz:   "58: … SASL_AUTHENTICATION_FAILED: … " + text}
}

// administered is a step in which the super user changes something.
func administered(row, do string) step { return step{row: row, as: admin, do: do, want: "ok"} }

// but returns s with the clients' outcomes, the log text and the repetition of other, where set.
func (s step) but(other step) step {
	s.logs, s.repeat = cmp.Or(other.logs, s.logs), s.repeat || other.repeat
	s.java, s.rdkafka, s.franz = cmp.Or(other.java, s.java), cmp.Or(other.rdkafka, s.rdkafka), cmp.Or(other.franz, s.franz)
	return s
}

var (
	onlyFranz = step{java: noOption, rdkafka: noOption}
	soon      = step{repeat: true}
)

var passwords = []scenario{
	{name: "PLAIN", protocol: "SASL_PLAINTEXT", readers: []string{"User:alice"}, steps: []step{
		admitted("L-001", alice),
		refused("L-002", alice.with(mistyped), wrongPlain),
		refused("L-003", user("PLAIN", "eve"), wrongPlain),
		refused("L-004", login{mechanism: "PLAIN", user: "alice"}, "Authentication failed: password not specified").but(step{rdkafka: notEmpty, franz: notEmpty}),
		refused("L-004", user("PLAIN", ""), "Authentication failed: username not specified").but(step{rdkafka: notEmpty, franz: notEmpty}),
		refused("L-005", alice.with(func(l *login) { l.actAs = "bob" }), "Client requested an authorization id that is different from username").but(onlyFranz),
		admitted("L-005", alice.with(func(l *login) { l.actAs = "alice" })).but(onlyFranz),
		{row: "L-007", as: carol, do: "brokers", logs: "SASL mechanism is not enabled",
			java:    "33: … Client SASL mechanism 'SCRAM-SHA-256' not enabled in the server, enabled mechanisms are [PLAIN]",
			rdkafka: "broker's supported mechanisms: PLAIN", franz: "33:"},
	}},
	{name: "SCRAM", protocol: "SASL_PLAINTEXT", keys: []string{allMechanisms}, readers: []string{"User:carol", "User:dave", "User:d,a=v/e"}, steps: []step{
		refused("L-009", carol, wrongSCRAM+"256"),
		administered("L-010", "add-user carol 4096"),
		admitted("L-010", carol).but(soon),
		refused("L-009", carol.with(mistyped), wrongSCRAM+"256"),
		refused("L-009", user("SCRAM-SHA-512", "carol"), wrongSCRAM+"512"),
		administered("L-011", "kafka-configs --zookeeper ZOOKEEPER --alter --add-config SCRAM-SHA-512=[password=dave-pw] --entity-type users --entity-name dave"),
		admitted("L-011", user("SCRAM-SHA-512", "dave")).but(soon),
		{row: "L-012", as: admin, do: "add-user eve 4095", want: "93: … Too few iterations"},
		{row: "L-012", as: admin, do: "add-user eve 16385", want: "93: … Too many iterations"},
		{row: "L-012", as: admin, do: "delete-user eve", want: "91: … Attempt to delete a user credential that does not exist"},
		administered("L-013", "add-user d,a=v/e 4096"),
		admitted("L-013", user("SCRAM-SHA-256", "d,a=v/e")).but(soon),
		{row: "L-013", as: admin, do: "users", want: "ok carol d,a=v/e dave"},
		refused("L-014", carol.with(func(l *login) { l.delegation = true }), wrongSCRAM+"256").but(step{rdkafka: noOption}),
	}},
	{name: "OAUTHBEARER", protocol: "SASL_PLAINTEXT", keys: []string{allMechanisms}, readers: []string{"User:alice", "User:d???>>>"}, steps: []step{
		admitted("L-016", user("OAUTHBEARER", "alice")),
		admitted("L-016", bearer(unsecuredToken(`{"sub":"d???>>>","exp":4000000000}`))),
		refused("L-017 expired", bearer(unsecuredToken(`{"sub":"alice","exp":1}`)), badToken),
		refused("L-017 no subject", bearer(unsecuredToken(`{"exp":4000000000}`)), badToken),
		refused("L-017 garbage", bearer("garbage"), badToken),
	}},
}

// authority issues the stores of brokers and clients.
type authority struct {
	t *testing.T
	*certtest.Authority
}

// server returns a broker's keys. Its key store is PKCS12 under the default type JKS (L-050).
func (a authority) server(options ...certtest.Option) string {
	return "ssl.keystore.location=" + a.Issue(a.t, "localhost", options...).KeyStore(a.t, certtest.PKCS12) +
		"\nssl.truststore.location=" + a.TrustStore(a.t, certtest.JKS) +
		"\nssl.keystore.password=" + certtest.Password + "\nssl.truststore.password=" + certtest.Password
}

// trusted makes a client use TLS and trust the authority.
func (a authority) trusted(l *login) { l.tls, l.trust = true, a.TrustStore(a.t, certtest.PEM) }

// sessions repeat their steps, since a client that is stalled for a moment misses its lifetime.
func sessions(a authority) []scenario {
	keys := []string{a.server(), allMechanisms, "listener.name.client.connections.max.reauth.ms=3000"}
	session := func(name string, s step) scenario {
		s.as, s.do, s.repeat = s.as.with(a.trusted), "reauthenticate t1", true
		return scenario{name: "session " + name, protocol: "SASL_SSL", keys: keys, steps: []step{
			administered(s.row, "add-user carol 4096"), administered(s.row, "ALLOW User:* * WRITE TOPIC LITERAL t1"), s,
		}}
	}
	return []scenario{
		session("PLAIN", step{row: "L-026", as: alice, want: "ok"}),
		session("SCRAM", step{row: "L-026", as: carol, want: "ok"}),
		session("OAUTHBEARER", step{row: "L-026", as: user("OAUTHBEARER", "alice"), want: "ok"}),
		session("of another", refused("L-027", alice.with(func(l *login) { l.nextUser = "bob" }),
			"Cannot change principals during re-authentication from User.alice: User.bob").
			but(step{logs: "the client changed its mechanism or user", franz: "ok"})), // franz-go retries on a new connection
	}
}

func wrongPorts(a authority) []scenario {
	withTLS := func(row string) step {
		return step{row: row, as: login{}.with(a.trusted), do: "brokers", hangs: true, logs: "a TLS client connected to a port without TLS",
			java: noNode, rdkafka: "connecting to a PLAINTEXT broker listener?", franz: "is TLS misconfigured on the client or the broker?"}
	}
	return []scenario{
		{name: "SASL port", protocol: "SASL_PLAINTEXT", steps: []step{
			{row: "L-019", do: "brokers", hangs: true, logs: "a client without SASL connected to a SASL port",
				java: noNode, rdkafka: "Disconnected … in state UP", franz: "is SASL missing?"},
			withTLS("L-040"),
		}},
		{name: "PLAINTEXT port", protocol: "PLAINTEXT", steps: []step{
			{row: "L-023", as: alice, do: "brokers", java: "34: … Unexpected handshake request with client mechanism PLAIN, enabled mechanisms are []",
				rdkafka: "Request not valid in current SASL state", franz: "34:"},
			withTLS("L-039"),
		}},
		{name: "TLS port", protocol: "SSL", keys: []string{a.server()}, steps: []step{
			{row: "L-038", do: "brokers", hangs: true, logs: "a client without TLS connected to a TLS port",
				java: noNode, rdkafka: "Disconnected … in state APIVERSION_QUERY", franz: "is TLS missing?"},
		}},
	}
}

func serverCertificates(a authority) []scenario {
	// librdkafka omits this hint if the broker answers very fast, so the steps repeat.
	const unverified = "broker certificate could not be verified, verify that ssl.ca.location is correctly configured"
	trusting := login{}.with(a.trusted)
	untrusted := func(as login) step {
		return step{row: "L-031", as: as, do: "brokers", repeat: true, rdkafka: unverified, franz: "x509: certificate signed by unknown authority",
			java: "SSL handshake failed … PKIX path building failed: … unable to find valid certification path to requested target"}
	}
	return []scenario{
		{name: "TLS", protocol: "SSL", keys: []string{a.server()}, readers: anonymous, steps: []step{
			admitted("L-030", trusting),
			untrusted(login{tls: true}),
			untrusted(login{}.with(authority{a.t, certtest.NewAuthority(a.t)}.trusted)),
			{row: "L-099", as: admin, do: "config BROKER 1 ssl.keystore.password", want: "ok"},
			{row: "L-099", as: admin, do: "config BROKER 1 super.users", want: "ok"},
		}},
		{name: "TLS 1.2", protocol: "SSL", keys: []string{a.server(), "ssl.enabled.protocols=TLSv1.2"}, readers: anonymous, steps: []step{admitted("L-030", trusting)}},
		{name: "TLS 1.3", protocol: "SSL", keys: []string{a.server(), "ssl.enabled.protocols=TLSv1.3"}, readers: anonymous, steps: []step{admitted("L-030", trusting)}},
		{name: "expired broker", protocol: "SSL", keys: []string{a.server(certtest.Expired)}, steps: []step{
			{row: "L-032", as: trusting, do: "brokers", repeat: true, java: "validity check failed … NotAfter:", rdkafka: unverified, franz: "certificate has expired or is not yet valid"},
		}},
		{name: "other host", protocol: "SSL", keys: []string{a.server(certtest.Hosts("other.example"))}, readers: anonymous, steps: []step{
			{row: "L-033", as: trusting, do: "brokers", repeat: true, java: "No subject alternative names matching IP address 127.0.0.1 found",
				rdkafka: unverified, franz: "cannot validate certificate for 127.0.0.1 because it doesn't contain any IP SANs"},
			admitted("L-033", trusting.with(func(l *login) { l.anyHost = true })),
		}},
		{name: "common name", protocol: "SSL", host: "localhost", keys: []string{a.server(certtest.Hosts())}, readers: anonymous, steps: []step{
			admitted("L-041", trusting).but(step{franz: "certificate relies on legacy Common Name field"}),
		}},
	}
}

func clientCertificates(a authority) []scenario {
	holder := func(issuer *certtest.Authority, options ...certtest.Option) login {
		return login{key: issuer.Issue(a.t, "alice", options...).KeyStore(a.t, certtest.PEM)}.with(a.trusted)
	}
	named := func(name string) login {
		return holder(a.Authority, func(c *x509.Certificate) {
			c.Subject = pkix.Name{CommonName: name, OrganizationalUnit: []string{"Apps, Inc"}, Organization: []string{"Test Org"}, Country: []string{"CH"}}
		})
	}
	const (
		unit     = `OU=Apps\, Inc,O=Test Org,C=CH`
		required = "ssl.client.auth=required"
		alert    = "Failed to process post-handshake messages … Received fatal alert: "
	)
	return []scenario{
		{name: "mutual TLS", protocol: "SSL", keys: []string{a.server(), required}, readers: []string{"User:CN=alice," + unit}, steps: []step{
			{row: "L-034 none", as: login{}.with(a.trusted), do: "brokers", repeat: true, logs: "a client sent no certificate",
				want: "certificate required", java: alert + "certificate_required"},
			// Java and Go withhold a certificate of an authority that the broker does not name.
			{row: "L-034 foreign", as: holder(certtest.NewAuthority(a.t)), do: "brokers", repeat: true,
				want: "certificate required", java: alert + "certificate_required"},
			{row: "L-035", as: holder(a.Authority, certtest.Expired), do: "brokers", repeat: true, logs: "a client certificate has expired",
				java: alert + "certificate_expired", rdkafka: "certificate expired", franz: "expired certificate"},
			admitted("L-036", named("alice")),
			{row: "L-036", as: named("bob"), do: "topics", want: "ok"},
		}},
		{name: "mapping rules", protocol: "SSL", keys: []string{a.server(), required, "ssl.principal.mapping.rules=RULE:^CN=([^,]*),.*$/$1/L,DEFAULT"},
			readers: []string{"User:alice", "User:" + unit}, steps: []step{admitted("L-037", named("Alice")), admitted("L-037", named(""))}},
		{name: "SASL_SSL", protocol: "SASL_SSL", keys: []string{a.server(), required}, readers: []string{"User:alice"}, steps: []step{
			admitted("L-042", alice.with(a.trusted)),
			refused("L-002", alice.with(a.trusted).with(mistyped), wrongPlain),
		}},
	}
}

var authorization = []scenario{
	{name: "no ACL", protocol: "SASL_PLAINTEXT", steps: []step{
		{row: "L-058", as: alice, do: "topics", want: "ok"},
		{row: "L-058", as: alice, do: "describe t1", want: "29:"},
		{row: "L-058", as: alice, do: "describe missing", want: "29:"},
		{row: "L-059", as: alice, do: "create t3", want: "29: … Authorization failed."},
		{row: "L-059", as: alice, do: "delete t1", want: "29:"},
		{row: "L-059", as: alice, do: "grow t1", want: "29: … The topic authorization is failed."},
		{row: "L-060", as: alice, do: "config TOPIC t1 cleanup.policy", want: "29:"},
		{row: "L-060", as: alice, do: "config BROKER 1 broker.id", want: "31:"},
		{row: "L-061", as: alice, do: "acls t1", want: "31:", rdkafka: dropsError},
		{row: "L-061", as: alice, do: "ALLOW User:alice * ALL TOPIC LITERAL t1", want: "31:"},
		{row: "L-061", as: alice, do: "delete-acls t1", want: "31:"},
		{row: "L-061", as: alice, do: "users", want: "31:", rdkafka: cannot + "2.16 aborts its process on this refusal, also on Kafka's"},
		{row: "L-061", as: alice, do: "add-user eve 4096", want: "31:"},
		{row: "L-061", as: alice, do: "elect t1", want: "31:"},
		{row: "L-061", as: alice, do: "moves", want: "31:", rdkafka: noCall},
		{row: "L-061", as: alice, do: "log-dirs", want: "31:", rdkafka: noCall},
	}},
	{name: "consumers", protocol: "SASL_PLAINTEXT", readers: []string{"User:alice"}, steps: []step{
		{row: "L-063", as: alice, do: "describe t1", want: "ok DESCRIBE READ"},
		{row: "L-063", as: alice, do: "consume t1", want: "ok hello"},
		{row: "L-063", as: alice, do: "consume t1 g1", want: "30:", java: "30: … Not authorized to access group: g1"},
		administered("L-063", "ALLOW User:alice * READ GROUP LITERAL g1"),
		{row: "L-063", as: alice, do: "consume t1 g1", want: "ok hello"},
		{row: "L-062", as: alice, do: "groups", want: "ok 1"},
		{row: "L-062", as: bob, do: "groups", want: "ok 0"},
		{row: "L-062", as: bob, do: "transactions", want: "ok 0", rdkafka: noCall},
		{row: "L-062", as: bob, do: "group g1", want: "30:"},
		administered("L-068", "DENY User:alice * DESCRIBE TOPIC LITERAL t1"),
		{row: "L-068", as: alice, do: "consume t1 g1", want: "29:"},
	}},
	{name: "producers", protocol: "SASL_PLAINTEXT", readers: []string{"User:alice"}, steps: []step{
		{row: "L-064", as: alice, do: "produce-idempotent t1", want: "31:"},
		administered("L-064", "ALLOW User:alice * WRITE TOPIC LITERAL t2"),
		{row: "L-064", as: alice, do: "produce-idempotent t2", want: "ok"},
		administered("L-065", "DENY User:alice 127.0.0.2 WRITE TOPIC LITERAL t2"),
		{row: "L-065", as: alice, do: "produce t2", want: "ok"},
		administered("L-065", "DENY User:alice 127.0.0.1 WRITE TOPIC LITERAL t2"),
		{row: "L-065", as: alice, do: "produce t2", want: "29:"},
	}},
	{name: "prefixes", protocol: "SASL_PLAINTEXT", steps: []step{
		administered("L-066", "ALLOW User:* * ALL TOPIC PREFIXED pre-"),
		{row: "L-066", as: alice, do: "create pre-b", want: "ok"},
		{row: "L-066", as: alice, do: "produce pre-b", want: "ok", repeat: true},
		administered("L-067", "DENY User:alice * WRITE TOPIC PREFIXED p"),
		{row: "L-067", as: alice, do: "produce pre-b", want: "29:"},
		{row: "L-067", as: alice, do: "consume pre-b", want: "ok hello"},
		{row: "L-066", as: alice, do: "delete pre-b", want: "ok"},
		{row: "L-072", as: admin, do: "delete-acls pre-a", want: "ok User:*@*/pre- User:alice@*/p"},
		{row: "L-072", as: alice, do: "create pre-a", want: "29:"},
	}},
	{name: "bindings", protocol: "SASL_PLAINTEXT", steps: []step{
		administered("L-069", "ALLOW User:alice * ALTER_CONFIGS TOPIC LITERAL t2"),
		{row: "L-069", as: alice, do: "config TOPIC t2 cleanup.policy", want: "ok delete"},
		{row: "L-069", as: alice, do: "describe t2", want: "29:"},
		administered("L-070", "ALLOW User:alice localhost READ TOPIC LITERAL t1"),
		administered("L-070", "ALLOW Group:alice * READ TOPIC LITERAL t1"),
		{row: "L-070", as: admin, do: "acls t1", want: "ok Group:alice@*/t1 User:alice@localhost/t1"},
		{row: "L-070", as: alice, do: "describe t1", want: "29:"},
		{row: "L-071", as: admin, do: "ALLOW User:alice * READ TOPIC LITERAL a/b", want: "42: … Failed to create ACL"},
		{row: "L-071", as: admin, do: "ALLOW User:alice * ALTER CLUSTER LITERAL wrong", want: "42: … The only valid name for the CLUSTER resource is kafka-cluster"},
		administered("L-079", "kafka-acls --authorizer-properties zookeeper.connect=ZOOKEEPER --add --allow-principal User:alice --operation Read --topic t1"),
		admitted("L-079", alice).but(soon),
	}},
	{name: "allow everyone", protocol: "PLAINTEXT", keys: []string{"allow.everyone.if.no.acl.found=true"}, steps: []step{
		{row: "L-073", do: "topics", want: "ok t1 t2"},
		{row: "L-073", do: "produce-idempotent t1", want: "ok"},
		{row: "L-074", do: "ALLOW User:bob * READ TOPIC LITERAL t1", want: "ok"},
		{row: "L-074", do: "describe t1", want: "29:"},
		{row: "L-074", do: "consume t2", want: "ok hello"},
	}},
	{name: "no ClusterAction", protocol: "SASL_PLAINTEXT", keys: []string{"super.users=User:alice"}, unusable: true, steps: []step{
		{row: "L-075", as: alice, do: "brokers", hangs: true, logs: "ClusterAction", want: "ok 0", java: noNode, rdkafka: "TimeoutError"},
	}},
	{name: "no authorizer", protocol: "SASL_PLAINTEXT", keys: []string{"authorizer.class.name="}, steps: []step{
		{row: "L-080", as: alice, do: "acls t1", want: "54: … No Authorizer is configured on the broker", rdkafka: dropsError},
		{row: "L-080", as: alice, do: "ALLOW User:bob * READ TOPIC LITERAL t1", want: "54: … No Authorizer is configured"},
		{row: "L-080", as: alice, do: "delete-acls t1", want: "54: … No Authorizer is configured"},
	}},
}
