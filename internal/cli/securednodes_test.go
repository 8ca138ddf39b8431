package cli

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/tests/certtest"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// securedNodes runs commands that share a log.
type securedNodes struct {
	*testing.T
	log *awaitedLog
}

func (n securedNodes) file(lines ...string) string {
	path := filepath.Join(n.TempDir(), "file.properties")
	if err := os.WriteFile(path, []byte(strings.Join(lines, "\n")), 0o600); err != nil {
		n.Fatal(err)
	}
	return path
}

func (n securedNodes) freeAddress() string {
	return fmt.Sprint("127.0.0.1:", testenv.FreePort(n))
}

// start runs a command until stop is called or the test ends.
func (n securedNodes) start(args ...string) (stop func()) {
	cmd := testenv.Command(n.Context(), "zkcontroller", args...) // this binary; see TestMain
	cmd.Stderr = n.log
	if err := cmd.Start(); err != nil {
		n.Fatal(err)
	}
	stop = sync.OnceFunc(func() {
		defer time.AfterFunc(time.Minute, func() { _ = cmd.Process.Kill() }).Stop()
		_ = cmd.Process.Signal(os.Interrupt)
		_ = cmd.Wait()
	})
	n.Cleanup(func() { _ = cmd.Process.Kill(); stop() })
	return stop
}

// until runs a tool until its output or error matches the pattern.
func (n securedNodes) until(pattern string, args ...string) {
	n.Helper()
	began := time.Now()
	for range time.Tick(20 * time.Millisecond) {
		var out strings.Builder
		root := rootCommand()
		root.SetOut(&out)
		root.SetErr(io.Discard)
		root.SetArgs(args)
		err := root.ExecuteContext(n.Context())
		if said := fmt.Sprintf("%sexit %d: %v", &out, cmdutil.ExitCode(err), err); regexp.MustCompile(pattern).MatchString(said) {
			return
		} else if time.Since(began) > time.Minute {
			n.Fatalf("%v: want %q, got %s\n%s", args, pattern, said, n.log)
		}
	}
}

func TestRunAndBrokerWithKafkasSecuredFiles(t *testing.T) {
	const module = "org.apache.kafka.common.security.plain.PlainLoginModule required "
	n, zk, ca := securedNodes{t, &awaitedLog{seen: func() {}}}, emptyZooKeeper(t), certtest.NewAuthority(t)
	t.Setenv("KAFKA_OPTS", "-Djava.security.auth.login.config="+
		n.file("KafkaServer {", module, `username="admin" password="admin-s3cr3t" user_admin="admin-s3cr3t" user_alice="alice-s3cr3t"; };`))
	trust := "ssl.truststore.location=" + ca.TrustStore(t, certtest.JKS) + "\nssl.truststore.password=" + certtest.Password
	node := func(id, at string) string {
		return "--config=" + n.file("broker.id="+id, "listeners=SASL_SSL://"+at, "security.inter.broker.protocol=SASL_SSL", trust,
			"ssl.keystore.location="+ca.Issue(t, "node").KeyStore(t, certtest.JKS), "ssl.keystore.password="+certtest.Password,
			"sasl.enabled.mechanisms=PLAIN", "sasl.mechanism.inter.broker.protocol=PLAIN", "zkc.log.level=debug",
			"authorizer.class.name=kafka.security.authorizer.AclAuthorizer", "super.users=User:admin")
	}
	client := func(user string) string {
		return "--command-config=" + n.file("security.protocol=SASL_SSL", "sasl.mechanism=PLAIN", trust,
			fmt.Sprintf(`sasl.jaas.config=%s username="%s" password="%[2]s-s3cr3t";`, module, user))
	}
	broker, admin := n.freeAddress(), n.freeAddress()
	bootstrap := "--bootstrap-server=" + broker
	stopController := n.start("run", zk, node("900", "127.0.0.1:0"))
	n.until(`"id": ?900`, "status", zk, "--output=json")
	n.start("broker", "--controller", zk, node("1", broker), "--admin="+admin)
	n.until("SASL_SSL://"+broker, "status", zk)
	for _, topic := range []string{"by-run", "by-broker"} {
		n.until("exit 0|exists", "topics", "create", "--topic", topic, bootstrap, client("admin"))
		n.until(topic, "topics", "list", bootstrap, client("admin"))
		n.until("(?s)TOPIC_AUTHORIZATION_FAILED.*exit 1:", "topics", "create", "--topic", "denied", bootstrap, client("alice"))
		stopController()
		n.until(`"controller": ?{\s*"id": ?1\b`, "status", bootstrap, client("admin"), "--output=json")
	}
	n.until("exit 4.*Invalid username or password", "topics", "list", bootstrap, client("nobody"))

	resp, err := http.Get("http://" + admin + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	metrics, _ := io.ReadAll(resp.Body)
	for _, series := range []string{`successful_authentication_total{listener="SASL_SSL"}`, `failed_authentication_total{listener="SASL_SSL"}`, "zkc_authorization_denials_total"} {
		if !regexp.MustCompile(series + " [1-9]").Match(metrics) {
			t.Errorf("%s is missing or 0", series)
		}
	}
	if strings.Contains(n.log.String()+string(metrics), "s3cr3t") {
		t.Error("a password is in the log or the metrics")
	}
}
