package cli

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/security/certs"
	"github.com/zkcontroller/zkcontroller/internal/tests/certtest"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// secureDev is a running dev --secure with one broker.
type secureDev struct {
	*testing.T
	output, dir, zooKeeper, admin string
	stop                          func() error
}

func startSecureDev(t *testing.T, args ...string) *secureDev {
	t.Helper()
	lines, end := runDev(t, append([]string{"--secure", "--brokers=1"}, args...)...)
	d := &secureDev{T: t, stop: sync.OnceValue(end)}
	t.Cleanup(func() { _ = d.stop() })
	for !strings.HasPrefix(lines.Text(), "Ready in ") {
		if !lines.Scan() {
			t.Fatalf("dev has ended: %v", d.stop())
		}
		d.output += lines.Text() + "\n"
	}
	d.dir, d.zooKeeper, d.admin = d.printed(`^Credentials (\S+)`), d.printed(`^ZooKeeper +(\S+)`), d.printed(`^Admin +(\S+)`)
	return d
}

// printed returns the pattern's group in the output of the start.
func (d *secureDev) printed(pattern string) string {
	d.Helper()
	m := regexp.MustCompile("(?m)" + pattern).FindStringSubmatch(d.output)
	if m == nil {
		d.Fatalf("no %s in:\n%s", pattern, d.output)
	}
	return m[1]
}

func (d *secureDev) check(err error) {
	d.Helper()
	if err != nil {
		d.Fatal(err)
	}
}

func (d *secureDev) read(file string) []byte {
	data, err := os.ReadFile(filepath.Join(d.dir, file))
	d.check(err)
	return data
}

// tool runs a command line in which DIR stands for the folder of the files.
func (d *secureDev) tool(line string, code int, want string) {
	d.Helper()
	expectZooKeeperExit(d.T, strings.ReplaceAll(line, "DIR", d.dir), code, want)
}

// ask sends a request as admin, and returns the response as JSON.
func (d *secureDev) ask(req kmsg.Request) string {
	d.Helper()
	options, err := zktest.ClientOptions(filepath.Join(d.dir, "admin.properties"))
	d.check(err)
	client, err := kgo.NewClient(options...)
	d.check(err)
	defer client.Close()
	resp, err := client.Request(d.Context(), req)
	d.check(err)
	text, err := json.Marshal(resp)
	d.check(err)
	return string(text)
}

func TestDevSecureFiles(t *testing.T) {
	d := startSecureDev(t, "--topic=pay")
	for _, file := range []string{"admin.properties", "alice.properties", "alice-plain.properties", "alice-tls.properties", "alice-oauth.properties", "alice.librdkafka"} {
		d.tool("topics list --command-config DIR/"+file, 0, "pay\n")
	}
	d.tool("topics create --topic t --command-config DIR/nobody.properties", 1, "not authorized")
	forOldJava := securedNodes{T: t}.file(string(d.read("alice.properties")),
		"ssl.truststore.type=PKCS12", "ssl.truststore.password=changeit", "ssl.truststore.location="+d.dir+"/truststore.p12")
	d.tool("topics list --command-config "+forOldJava, 0, "pay\n")

	settings := d.ask(&kmsg.DescribeConfigsRequest{IncludeSynonyms: true,
		Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "1"}}})
	var passwords map[string]string
	d.check(json.Unmarshal(d.read("passwords.json"), &passwords))
	if shown := settings + d.output; !strings.Contains(shown, "AclAuthorizer") || strings.Contains(shown, passwords["admin"]) || strings.Contains(shown, "PRIVATE KEY") {
		t.Errorf("want the authorizer and no secret in %s", shown)
	}

	for _, command := range []string{"fault status 1", "timeline show"} {
		command += " --admin " + d.admin
		d.tool(command, 4, "give --command-config")
		d.tool(command+" --command-config DIR/alice-plain.properties", 2, "only certificates")
		d.tool(command+" --command-config DIR/alice-tls.properties", 4, "User:alice lacks")
		d.tool(command+" --command-config DIR/admin.properties", 0, "pay")
	}
	d.tool("dev kraft migrate --admin "+d.admin, 4, "cannot migrate")
	exportAsPrinted(t, d.printed("^(  export .*)"))
	if out := printedBy(t, "doctor", "--probe", "--command-config", filepath.Join(d.dir, "admin.properties")); strings.Contains(out, "give --command-config") {
		t.Errorf("doctor has not logged in to the brokers:\n%s", out)
	}
	asNobody := []string{"topics", "create", "t", "--command-config", filepath.Join(d.dir, "nobody.properties")}
	if out := new(strings.Builder); run(t.Context(), asNobody, out) == nil || !strings.Contains(out.String(), "not authorized") {
		t.Errorf("the login to ZooKeeper has replaced that of --command-config: %s", out)
	}
	for _, suggested := range []string{"topics create .*", "topics describe .*", "fault kill .*", "fault start .*"} {
		printedBy(t, strings.Fields(d.printed("("+suggested+")"))...)
	}

	d.check(filepath.Walk(d.dir, func(path string, info os.FileInfo, err error) error {
		if err == nil && info.Mode().Perm()&0o077 != 0 {
			t.Errorf("%s has the mode %v", path, info.Mode())
		}
		return err
	}))
	d.check(d.stop())
	if _, err := os.Stat(d.dir); err == nil {
		t.Errorf("%s is left behind", d.dir)
	}
}

func TestDevSecureRunsACommand(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cmd := testenv.Command(ctx, installed(t), "dev", "--secure", "--brokers=1", "--topic=pay", "--", "sh", "-ec", `
		test "$ZKC_CLIENT_PROPERTIES" = "$ZKC_SECURE_DIR/admin.properties"
		zkcontroller topics list
		zkcontroller fault status 1 >/dev/null
		zkcontroller timeline explain pay-0 >/dev/null
		echo passed
		zkcontroller timeline show --admin "$ZKC_ADMIN"`)
	cmd.Env, cmd.WaitDelay = append(os.Environ(), "GORACE=atexit_sleep_ms=0"), time.Minute
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != 4 || !strings.Contains(withoutProgress(string(out)), "\npay\npassed\n") || bytes.Contains(out, []byte("ZKC_")) {
		t.Errorf("%v, want only the tool with an address of its own to fail:\n%s", err, out)
	}
}

func TestDevSecureRestarts(t *testing.T) {
	const asAlice = "topics delete --dry-run --topic old --command-config DIR/alice.properties"
	data := "--data-dir=" + t.TempDir()
	printedBy(t, "dev", "--brokers=1", data, "--topic=old", "--", "true")

	d := startSecureDev(t, data, "--secure-valid=1s")
	authority, passwords := d.read("ca.pem"), d.read("passwords.json")
	securedNodes{t, &awaitedLog{}}.until("exit 4.*expired on", strings.Fields(strings.ReplaceAll(asAlice, "DIR", d.dir))...)
	d.tool("topics create --topic new --command-config DIR/alice-plain.properties", 0, "") // the nodes still reach each other
	d.check(d.stop())
	d.tool("dev "+data+" -- true", 4, "add --secure")

	d = startSecureDev(t, data)
	if !bytes.Equal(authority, d.read("ca.pem")) || !bytes.Equal(passwords, d.read("passwords.json")) {
		t.Error("the authority or the passwords have changed")
	}
	d.tool("dev --secure "+data+" -- true", 4, "") // must leave the files alone
	d.tool(asAlice, 0, "old")
	d.tryPort("older znodes", d.zooKeeper, useZnodes, []portAttempt{{"alice", d.presenting(d.certificate("alice.pem")), portRejects}})
	d.ask(&kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{{ResourceType: kmsg.ACLResourceTypeTopic,
		ResourcePatternType: kmsg.ACLResourcePatternTypeAny, Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny}}})
	d.check(d.stop())

	expired, err := certs.Issue(tls.Certificate{}, "expired", time.Now().Add(-time.Hour), certs.Authority)
	d.check(err)
	d.check(os.WriteFile(filepath.Join(d.dir, "ca-key.pem"), []byte(certs.PEM(expired)), 0o600))
	d = startSecureDev(t, data)
	d.tool(asAlice, 1, "not authorized") // the ACL stays deleted
	d.check(d.stop())

	for _, file := range []string{"ca-key.pem", "passwords.json"} {
		d.check(os.WriteFile(filepath.Join(d.dir, file), []byte("s3cr3t"), 0o600))
		d.tool("dev --secure "+data+" -- true", 2, file)
	}
	d.check(os.RemoveAll(d.dir))
	startSecureDev(t, data).tool(asAlice, 0, "old")
}

func TestDevSecureTakesKeys(t *testing.T) {
	ca := certtest.NewAuthority(t)
	d := startSecureDev(t, "--topic=pay", "--config", testenv.PropertiesFile(t, "super.users=User:nobody sasl.enabled.mechanisms=SCRAM-SHA-512 "+
		"ssl.keystore.password="+certtest.Password+" ssl.keystore.location="+ca.Issue(t, "own").KeyStore(t, certtest.JKS)))
	d.tool("topics list --command-config DIR/alice-plain.properties", 4, "PLAIN")
	d.tool("topics list --command-config DIR/nobody.properties", 4, "unknown authority")
	d.tool("topics list --command-config "+securedNodes{T: t}.file(string(d.read("nobody.properties")), "ssl.truststore.location="+ca.TrustStore(t, certtest.PEM)), 0, "pay\n")
}

func TestDevSecureUsage(t *testing.T) {
	for _, c := range []struct{ flags, settings, want string }{
		{"--secure-valid 1h", "", "requires --secure"},
		{"--secure --secure-valid 0s", "", "at least 1s"},
		{"--secure --kraft-migration", "", "not both"},
		{"--secure --port-base 63000", "", "port 66003"},
		{"--secure", "listener.name.internal.ssl.client.auth=none", "its own nodes"},
		{"--secure", "zkc.jaas.config=jaas.conf", "no JAAS file"},
		{"--secure", "sasl.enabled.mechanisms=GSSAPI", "Kerberos"},
		{"--secure", "zkc.admin.listener=SASL_SSL", "could not verify clients"},
		{"", "zkc.admin.listener=SSL", "could not verify clients"},
	} {
		if said, code := tryConfig(t, "dev "+c.flags, c.settings); code != 2 || !strings.Contains(said, c.want) {
			t.Errorf("%+v: exit code %d: %s", c, code, said)
		}
	}
}

func TestAdminPortOfASecuredNode(t *testing.T) {
	t.Setenv("GORACE", "atexit_sleep_ms=0")
	ca := certtest.NewAuthority(t)
	stores := func(name string) string {
		return fmt.Sprintf("ssl.truststore.type=PEM\nssl.keystore.type=PEM\nssl.truststore.location=%s\nssl.keystore.location=%s",
			ca.TrustStore(t, certtest.PEM), ca.Issue(t, name).KeyStore(t, certtest.PEM))
	}
	for _, command := range []string{"run", "broker"} {
		n := securedNodes{t, &awaitedLog{seen: func() {}}}
		admin := n.freeAddress()
		n.start(command, emptyZooKeeper(t), "--admin", admin, "--config", n.file("zkc.admin.listener=SSL", stores("node"), "broker.id=1",
			"listeners=SSL://127.0.0.1:0", "security.inter.broker.protocol=SSL", "ssl.client.auth=requested", "controlled.shutdown.enable=false",
			"authorizer.class.name=kafka.security.authorizer.AclAuthorizer", "super.users=User:CN=node"))
		n.until("exit 0|no event matches", "timeline", "show", "--admin", admin, "--command-config", n.file("security.protocol=SSL", stores("node")))
		n.until("exit 4.*User:CN=alice lacks", "timeline", "show", "--admin", admin, "--command-config", n.file("security.protocol=SSL", stores("alice")))
		if useAdminRoute("GET /metrics")(t.Context(), admin, wire.ClientSecurity{TLS: ca.Config()}) == nil {
			t.Errorf("%s serves a client without a certificate", command)
		}
	}
}
