package kerberos

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/tests/kdctest"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

const (
	brokerPrincipal    = "kafka/localhost"
	zooKeeperPrincipal = "zookeeper/localhost"

	// Accounts with these options have tickets that end soon. Java's servers accept a ticket for
	// five more minutes, so only the KDC's log shows that a client has logged in again.
	shortLived    = "-maxlife 4s -maxrenewlife 8s"
	renewableLife = 8 * time.Second
)

// site is a realm and a ZooKeeper server that accepts its principals.
type site struct {
	*kdctest.Realm
	t         *testing.T // owns the servers
	keytabs   map[string]string
	zooKeeper string
	jaas      string // the brokers' JAAS file
}

// newSite starts a site. With shortNames, ZooKeeper removes host and realm from a principal.
func newSite(t *testing.T, shortNames bool) *site {
	testenv.Require(t, testenv.Java)
	s := &site{Realm: kdctest.Start(t, "R.TEST"), t: t, keytabs: map[string]string{}}
	for _, principal := range []string{zooKeeperPrincipal, brokerPrincipal, "kafka/b2", "alice"} {
		s.add(principal, "")
	}
	s.jaas = jaasFile(t, s.keytabOptions(brokerPrincipal), "KafkaServer", "Client")
	s.zooKeeper = testenv.ZooKeeper(t, testenv.On(testenv.Apache), testenv.WithTick(10*time.Second),
		testenv.WithKey("authProvider.sasl", "org.apache.zookeeper.server.auth.SASLAuthenticationProvider"),
		testenv.WithKey("kerberos.removeHostFromPrincipal", fmt.Sprint(shortNames)),
		testenv.WithKey("kerberos.removeRealmFromPrincipal", fmt.Sprint(shortNames)),
		testenv.WithProperty("java.security.krb5.conf", s.Conf),
		testenv.WithProperty("java.security.auth.login.config", jaasFile(t, s.keytabOptions(zooKeeperPrincipal), "Server"))).Addr()
	return s
}

func (s *site) add(principal, options string) {
	s.keytabs[principal] = s.Add(principal, strings.Fields(options)...)
}

func (s *site) keytabOptions(principal string) string {
	return keytabOptions(s.keytabs[principal], principal+"@"+s.Name)
}

func keytabOptions(keytab, principal string) string {
	return fmt.Sprintf("useKeyTab=true storeKey=true keyTab=%q principal=%q", keytab, principal)
}

func jaasFile(t *testing.T, options string, sections ...string) string {
	var text string
	for _, section := range sections {
		text += fmt.Sprintf("%s {\n  com.sun.security.auth.module.Krb5LoginModule required\n  %s;\n};\n", section, options)
	}
	return write(t, filepath.Join(t.TempDir(), "jaas.conf"), text)
}

// logins counts the ticket-granting tickets that the KDC has issued to a principal.
func (s *site) logins(principal string) (n int) {
	for line := range strings.Lines(s.Log()) {
		if strings.Contains(line, "AS_REQ") && strings.Contains(line, "ISSUE") && strings.Contains(line, " "+principal+"@") {
			n++
		}
	}
	return n
}

// outliveTickets returns when no ticket that a shortLived account has now can be used or renewed.
func outliveTickets() { time.Sleep(renewableLife + time.Second) }

// broker is a Kafka broker with GSSAPI, an authorizer and zookeeper.set.acl.
type broker struct {
	*testenv.Process
	site             *site
	version          string
	addr, properties string
}

// startBrokers starts brokers 1 and 2, and waits until they serve.
func (s *site) startBrokers(version string) (brokers []*broker) {
	for id := 1; id <= 2; id++ {
		dir := s.t.TempDir()
		b := &broker{site: s, version: version, addr: fmt.Sprint("localhost:", testenv.FreePort(s.t))}
		b.properties = write(s.t, filepath.Join(dir, "server.properties"), fmt.Sprintf(`broker.id=%d
log.dirs=%s/data
listeners=SASL_PLAINTEXT://%s
advertised.listeners=SASL_PLAINTEXT://%[3]s
security.inter.broker.protocol=SASL_PLAINTEXT
sasl.kerberos.service.name=kafka
authorizer.class.name=kafka.security.authorizer.AclAuthorizer
super.users=User:kafka
zookeeper.connect=%s
zookeeper.set.acl=true
zookeeper.session.timeout.ms=120000
auto.leader.rebalance.enable=false
controlled.shutdown.enable=false
replica.lag.time.max.ms=120000
replica.fetch.backoff.ms=100
replica.fetch.wait.max.ms=100
log.cleaner.enable=false
offsets.topic.replication.factor=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
`, id, dir, b.addr, s.zooKeeper))
		b.start()
		brokers = append(brokers, b)
	}
	for _, b := range brokers {
		b.awaitStart()
	}
	return brokers
}

func (b *broker) start() {
	b.Process = testenv.Start(b.site.t, "broker on "+b.addr, b.site.java(b.version, b.site.jaas, "kafka.Kafka", b.properties))
	b.site.t.Logf("real: Kafka %s on %s with GSSAPI", b.version, b.addr)
}

func (b *broker) awaitStart() { b.AwaitMatch(`(\[KafkaServer id=\d+\] started)`) }

func (b *broker) stop() {
	check(b.site.t, b.Cmd.Process.Signal(syscall.SIGTERM))
	b.Await("the broker stops", b.Ended)
}

// java returns a command of Kafka's.
func (s *site) java(version, jaas string, args ...string) *exec.Cmd {
	log4j := write(s.t, filepath.Join(s.t.TempDir(), "log4j.properties"), `log4j.rootLogger=WARN, out
log4j.logger.kafka.server.KafkaServer=INFO
log4j.appender.out=org.apache.log4j.ConsoleAppender
log4j.appender.out.layout=org.apache.log4j.PatternLayout
log4j.appender.out.layout.ConversionPattern=%d %p %m%n
`)
	return testenv.Command(s.t.Context(), "java", append([]string{"-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1",
		"--add-exports=java.security.jgss/sun.security.krb5=ALL-UNNAMED", // Kafka 2.4 finds the default realm there
		"-Dlog4j.configuration=file:" + log4j, s.JavaFlag(), jaasFlag + jaas,
		"-cp", filepath.Join(testenv.KafkaJars(s.t, version), "*")}, args...)...)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func write(t *testing.T, path, text string) string {
	t.Helper()
	check(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	check(t, err)
	return string(text)
}
