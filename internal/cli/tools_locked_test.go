package cli

import (
	"fmt"
	"io"
	"net"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/cli/servecmd"
	"github.com/zkcontroller/zkcontroller/internal/tests/certtest"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// lockedTools runs tools on brokers with SASL_SSL and ACLs, and a ZooKeeper with mutual TLS
// whose znodes belong to the brokers.
//
// In a command line, $owner and $guest are the flags for ZooKeeper, $brokers is the bootstrap
// server, and $admin, $alice, $reader, $operator, $nobody and $wrong are each a --command-config.
// reader may describe the topic open, alice also the cluster, and operator may alter the cluster.
type lockedTools struct {
	flags  map[string]string
	broker string // settings
}

func startLockedTools(t *testing.T) lockedTools {
	ca := certtest.NewAuthority(t)
	trust, key := ca.TrustStore(t, certtest.PEM), ca.Issue(t, "kafka").KeyStore(t, certtest.PEM)
	t.Setenv("KAFKA_OPTS", zkJAASFlag(t, `KafkaServer { a.PlainLoginModule required username="admin" password="s3cr3t"
		user_admin="s3cr3t" user_alice="s3cr3t" user_reader="s3cr3t" user_operator="s3cr3t" user_nobody="s3cr3t" user_wrong="other"; };`))
	cfg, err := zkserver.ParseZooCfg(testenv.PropertiesFile(t, "dataDir=x secureClientPort=1 ssl.keyStore.location="+key+" ssl.trustStore.location="+trust), "")
	if err != nil {
		t.Fatal(err)
	}
	cfg.SecureAddr, cfg.Options.DataDir = "127.0.0.1:0", ""
	z, err := servecmd.StartZooKeeper(cfg, logging.Discard(logrus.InfoLevel))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { z.Close() })
	c := lockedTools{flags: map[string]string{"dir": t.TempDir()}, broker: "listeners=SASL_SSL://127.0.0.1:0 security.inter.broker.protocol=SASL_SSL" +
		" sasl.enabled.mechanisms=PLAIN sasl.mechanism.inter.broker.protocol=PLAIN connection.failed.authentication.delay.ms=0" +
		" authorizer.class.name=kafka.security.authorizer.AclAuthorizer zookeeper.set.acl=true controlled.shutdown.enable=false" +
		" ssl.keystore.location=" + key + " ssl.truststore.location=" + trust}
	for name, key := range map[string]string{"owner": key, "guest": ca.Issue(t, "guest").KeyStore(t, certtest.PEM)} {
		c.flags[name] = fmt.Sprintf("--zookeeper %s --zk-tls-config-file %s", z.Ports[0].Addr(),
			testenv.PropertiesFile(t, "zookeeper.ssl.client.enable=true zookeeper.ssl.keystore.location="+key+" zookeeper.ssl.truststore.location="+trust))
	}
	for _, user := range []string{"admin", "alice", "reader", "operator", "nobody", "wrong"} {
		c.flags[user] = "--command-config " + testenv.PropertiesFile(t, "security.protocol=SASL_SSL sasl.mechanism=PLAIN sasl.password=s3cr3t sasl.username="+user+" ssl.ca.location="+trust)
	}
	aliceAnd := func(user, operation string) string {
		return string(zkpaths.EncodeACLs([]zkpaths.ACLEntry{
			{Principal: "User:alice", PermissionType: "Allow", Operation: "Describe", Host: "*"},
			{Principal: "User:" + user, PermissionType: "Allow", Operation: operation, Host: "*"}}))
	}
	for _, node := range []string{"", "/Topic", "/Cluster", "/Topic/open " + aliceAnd("reader", "Describe"), "/Cluster/kafka-cluster " + aliceAnd("operator", "Alter")} {
		c.want(t, "zk create /kafka-acl"+node+" $owner", 0, "")
	}
	c.flags["brokers"] = c.startBroker(t, 1, "User:admin", "--controller")
	c.await(t, "status $brokers $admin", `controller +1`)
	c.want(t, "topics create --topic open --topic hidden --replica-assignment 1 $brokers $admin", 0, "created")
	c.await(t, "topics describe $brokers $admin", `hidden +0 +1 .*\nopen +0 +1 `)
	return c
}

// startBroker returns the flag that leads to the new broker.
func (c lockedTools) startBroker(t *testing.T, id int, superUser, flags string) string {
	words := c.words("broker $owner --log-level error " + flags + " --config " + testenv.PropertiesFile(t, fmt.Sprintf("%s broker.id=%d super.users=%s", c.broker, id, superUser)))
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if err := run(t.Context(), words, io.Discard); t.Context().Err() == nil {
			t.Errorf("broker %d ended: %v", id, err)
		}
	}()
	t.Cleanup(func() { <-ended })
	return "--bootstrap-server " + c.await(t, "status $owner", fmt.Sprintf(`\n%d .*SASL_SSL://(\S+)`, id))[1]
}

func (c lockedTools) words(line string) []string {
	return strings.Fields(os.Expand(line, func(name string) string { return c.flags[name] }))
}

// call returns all that a command says. Its input is a plan that needs broker 2.
func (c lockedTools) call(t *testing.T, line string) (string, int) {
	var out, notes awaitedLog
	root := rootCommand()
	root.SetArgs(c.words(line))
	root.SetIn(strings.NewReader(`{"version":1,"partitions":[{"topic":"open","partition":0,"replicas":[1,2]}]}`))
	root.SetOut(&out)
	root.SetErr(&notes)
	err := root.ExecuteContext(t.Context())
	if err != nil {
		fmt.Fprint(&notes, err)
	}
	return out.String() + withoutProgress(notes.String()), cmdutil.ExitCode(err)
}

func (c lockedTools) want(t *testing.T, line string, code int, pattern string) {
	t.Helper()
	said, got := c.call(t, line)
	if got != code || !regexp.MustCompile("(?s)"+pattern).MatchString(said) || strings.Contains(said, "s3cr3t") {
		t.Errorf("%s: exit code %d, want %d and %q:\n%s", line, got, code, pattern, said)
	}
}

// await repeats a command until it says pattern, and returns the submatches.
func (c lockedTools) await(t *testing.T, line, pattern string) []string {
	t.Helper()
	tick := time.Tick(20 * time.Millisecond)
	for deadline := time.Now().Add(time.Minute); ; <-tick {
		said, _ := c.call(t, line)
		if match := regexp.MustCompile(pattern).FindStringSubmatch(said); match != nil {
			return match
		}
		if t.Failed() || time.Now().After(deadline) {
			t.Fatalf("%s does not say %q:\n%s", line, pattern, said)
		}
	}
}

func TestToolsOnLockedCluster(t *testing.T) {
	c := startLockedTools(t)
	t.Run("L-096 hidden topics", c.testHiddenTopics)
	t.Run("L-097 bad credentials", c.testBadCredentials)
	t.Run("missing rights", c.testMissingRights)
	t.Run("ZooKeeper", c.testZooKeeper)
	t.Run("L-076 a broker refuses the controller", c.testRefusingBroker)
}

func (c lockedTools) testHiddenTopics(t *testing.T) {
	c.await(t, "status $brokers $alice", "1 topic missing: not authorized")
	c.want(t, "status $brokers $alice -o json", 4, `"topics": 1,.*"not_authorized"`)
	c.want(t, "status $brokers $nobody", 4, "topics may be missing: not authorized")
	c.want(t, "status $brokers $admin", 0, "topics +2")
	c.want(t, "topics list $brokers $alice", 0, "^open\n$")
	c.want(t, "topics list $brokers $nobody", 0, "^warning: topics may be missing")
	c.want(t, "topics describe --topic hidden --topic open $brokers $alice", 0, "TOPIC_AUTHORIZATION_FAILED\nopen +0.*warning: topic hidden.*Describe on the topic")
	c.want(t, "topics delete --topic hidden --dry-run $brokers $alice", 1, "Describe on the topic")
	c.want(t, "elect preferred --topic hidden --partition 0 $brokers $operator", 0, "not needed")
	c.want(t, "elect preferred --topic hidden --partition 0 --dry-run $brokers $operator", 0, "election of hidden-0")
	c.want(t, "reassign generate --broker-list 1 --topics open $brokers $reader", 0, "assumes that no reassignment is in progress")
	c.want(t, "topics describe --topic open $brokers $alice", 0, "open +0.*DescribeConfigs on the topic")
	c.want(t, "reassign generate --balance leaders $brokers $alice", 1, "cannot plan for all topics: 1 topic")
	c.want(t, "reassign generate --balance leaders --topics open $brokers $alice", 0, "warning: 1 topic missing")
	c.want(t, "reassign generate --assign open-0=1 $brokers $alice", 0, "warning: 1 topic missing")
}

func (c lockedTools) testBadCredentials(t *testing.T) {
	for _, tool := range []string{"topics list", "topics delete --topic open", "status --watch", "reassign list",
		"elect preferred --all-topic-partitions", "reassign generate --balance bytes $guest"} {
		c.want(t, tool+" $brokers $wrong", 4, `refused the user "wrong".*Invalid username or password.*check the credentials`)
		c.want(t, tool+" $brokers --command-config $dir/gone", 2, "gone: no such file")
	}
	c.want(t, "topics list $brokers", 3, "the listener requires TLS.*--command-config")
	c.want(t, "topics list --bootstrap-server "+startAlertingPort(t), 3, "the listener requires TLS")
	c.want(t, "topics list $guest $wrong", 0, "--command-config is ignored")
	c.want(t, "doctor --probe --confirm 0 $owner $wrong", 1, "broker-login-fails")
}

// startAlertingPort returns the address of a port that answers with a TLS alert, as Java's TLS does to plaintext.
func startAlertingPort(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			_, _ = conn.Write([]byte{21, 3, 3, 0, 2, 2, 80})
			_, _ = io.Copy(io.Discard, conn) // closing first could reset the connection
			conn.Close()
		}
	}()
	return l.Addr().String()
}

func (c lockedTools) testMissingRights(t *testing.T) {
	for tool, right := range map[string]string{
		"topics create --topic a --topic b":                 "Create on the topic.*Create on the topic",
		"topics delete --topic open":                        "Delete on the topic",
		"topics alter --topic open --partitions 2":          "Alter on the topic",
		"topics alter --topic open --config retention.ms=1": "AlterConfigs on the topic",
		"elect preferred --topic open --partition 0":        "Alter on the cluster",
		"reassign execute --reassignment-json-file -":       "Alter on the cluster",
	} {
		c.want(t, tool+" $brokers $alice", 1, right)
	}
	c.want(t, "reassign list $brokers $nobody", 1, "Describe on the cluster")
	c.want(t, "reassign generate --balance bytes $guest $brokers $nobody", 1, "Describe on the cluster; --sizes")
}

func (c lockedTools) testZooKeeper(t *testing.T) {
	c.want(t, "zk create /config/users/bob {\"version\":1,\"config\":{}} $owner", 0, "created")
	for _, tc := range []struct {
		tool string
		code int // for the guest
		says string
	}{
		{"status", 0, "topics +2"},
		{"timeline explain open-0", 0, "is led by 1"},
		{"reassign generate --balance leaders", 0, "nothing to do"},
		{"doctor --confirm 0 --probe $admin", 5, "could not be read: /config/brokers, /config/users"},
		{"kraft check --confirm 0 $admin", 5, `could not read\s+/config/brokers,\s+/config/users`},
		{"rehearse failover $admin", 5, "no-auth +/config/brokers, /config/users"},
		{"zk get /config/users/bob", 1, "no permission"},
		{"topics describe --under-min-isr-partitions $admin", 1, "/config/brokers: no-auth.*log in"},
		{"topics create --topic new $admin", 1, "no-auth.*log in"},
		{"topics alter --topic new --partitions 2", 1, "/brokers/topics/new: no-auth.*log in"}, // the tool has protected its node
		{"zk set /config x", 4, "does not allow"},
	} {
		c.want(t, tc.tool+" $guest", tc.code, tc.says)
		c.want(t, tc.tool+" $owner", 0, "")
	}
	c.want(t, "snapshot save $dir/part $guest", 5, "could not read /config/brokers")
	c.want(t, "snapshot save $dir/whole $owner", 0, "3 topics")
	c.await(t, "topics describe --topic new $brokers $admin", `new +1 +1 `)
}

func (c lockedTools) testRefusingBroker(t *testing.T) {
	second := c.startBroker(t, 2, "User:other", "")
	const refusing = "it has no metadata, so it is refusing the controller.*ClusterAction"
	c.await(t, "status $brokers $admin", "broker 2: "+refusing)
	for range 5 { // a client picks any broker
		c.want(t, "status $brokers $alice", 1, "topics? missing")
		c.want(t, "status $brokers $admin", 1, "controller +1\ntopics +[1-9].*problem: broker 2: "+refusing)
	}
	c.want(t, "status $guest $nobody", 1, "broker 2: "+refusing)
	c.want(t, "status $admin "+second, 1, "the bootstrap server: "+refusing)
	c.want(t, "doctor --all --probe --confirm 0 $owner $nobody", 1, `broker-without-metadata +broker 2.*zk delete /controller.*--zk-tls-config-file`)
	c.want(t, "reassign execute --reassignment-json-file - --wait $brokers $alice", 1, "to continue:.*--command-config")
}
