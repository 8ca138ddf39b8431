package cli

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// Proxies stand for a container's port mapping, which is known only after dev has started.
func TestDevBehindMappedPorts(t *testing.T) {
	base, file := testenv.FreePorts(t, 4), filepath.Join(t.TempDir(), "advertised")
	dev := testenv.Start(t, "dev", testenv.Command(t.Context(), installed(t), "dev", "-o", "json", "--topic", "orders:3:3",
		"--port-base", strconv.Itoa(base), "--advertise", "@"+file))
	dev.AwaitMatch(`Waiting for (\S+)`)
	var proxies []*testenv.Proxy
	var mapped []string
	for n := 1; n <= 3; n++ {
		p := testenv.NewProxy(t, fmt.Sprintf("127.0.0.1:%d", base+n))
		p.Cut() // the cluster must get ready without its advertised addresses
		proxies, mapped = append(proxies, p), append(mapped, p.Addr())
	}
	if err := os.WriteFile(file, []byte("\ufeff"+strings.Join(mapped, ",")+"\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	var ready struct {
		Bootstrap        string `json:"bootstrap_servers"`
		Admin, ZooKeeper string
	}
	if err := json.Unmarshal([]byte(dev.AwaitMatch(`(\{.*"ready".*\})`)), &ready); err != nil || ready.Bootstrap != strings.Join(mapped, ",") {
		t.Fatalf("%+v, %v; want the brokers %v", ready, err, mapped)
	}
	// A broker opens the same port again, and catches up.
	expectZooKeeperExit(t, "fault kill 2 --admin "+ready.Admin, 0, "")
	dev.AwaitMatch(`(broker 2 left the cluster)`)
	expectZooKeeperExit(t, "fault start 2 --admin "+ready.Admin, 0, "")
	dev.AwaitMatch(`(broker 2 caught up)`)

	for _, p := range proxies {
		p.Restore()
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(mapped[0]), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	for partition := range int32(3) {
		if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Partition: partition}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	if proxies[2].Accepted() == 0 {
		t.Error("the client has not reached broker 3 through its advertised address")
	}
}

func TestDevBindsAnotherAddress(t *testing.T) {
	const other = "127.0.0.2"
	ln, err := net.Listen("tcp", other+":0")
	if err != nil {
		t.Skipf("this system has only one loopback address: %v", err)
	}
	ln.Close()
	script := `echo "child $ZKC_BOOTSTRAP_SERVERS $ZKC_ZOOKEEPER $ZKC_ADMIN" && zkcontroller topics list --bootstrap-server "$ZKC_BOOTSTRAP_SERVERS"`
	out, err := testenv.Command(t.Context(), installed(t), "dev", "--brokers=1", "--topic=orders", "--bind", other, "--", "sh", "-c", script).CombinedOutput()
	_, variables, _ := strings.Cut(string(out), "child ")
	got := strings.Fields(variables)
	if err != nil || len(got) < 4 || !strings.HasPrefix(got[0], other+":") || !strings.HasPrefix(got[1], "127.0.0.1:") || !strings.HasPrefix(got[2], "127.0.0.1:") ||
		!strings.Contains(variables, "orders") {
		t.Errorf("%v:\n%s", err, out)
	}
}

// Nothing listens on the advertised host, so the nodes' own TLS connections bypass it too.
func TestDevCertificatesNameTheAdvertisedHost(t *testing.T) {
	d := startSecureDev(t, "--advertise", "127.0.0.3", "--topic", "orders")
	config := d.trusting()
	config.ServerName = "127.0.0.3"
	conn, err := tls.Dial("tcp", "127.0.0.1:"+d.printed(`^Brokers +127\.0\.0\.3:(\d+)`), config)
	d.check(err)
	conn.Close()
	if file := string(d.read("alice.librdkafka")); !strings.Contains(file, "bootstrap.servers=127.0.0.3:") {
		t.Errorf("the clients' file lacks the advertised host:\n%s", file)
	}
	d.printed(`^Listening +(Kafka on loopback only.*ZooKeeper on loopback only.*faults and dashboard on loopback only)`)
}

// ZKC_ADMIN may name the published admin port of a dev elsewhere. It must not open one here.
func TestAdminVariableOfAnotherHost(t *testing.T) {
	lines, end := runDev(t, "--brokers=1", "--topic=orders", "-o", "json")
	defer end()
	var ready struct{ ZooKeeper string }
	if lines.Scan(); json.Unmarshal(lines.Bytes(), &ready) != nil {
		t.Fatalf("no ready line: %q", lines.Text())
	}
	t.Setenv(cmdutil.AdminVariable, "0.0.0.0:9097")
	for _, words := range []string{"topics list", "topics alter orders --set retention.ms=-1 --yes"} { // this --set is not that of a server
		out, err := testenv.Command(t.Context(), installed(t), strings.Fields(words+" --zookeeper "+ready.ZooKeeper)...).CombinedOutput()
		if err != nil || strings.Contains(string(out), "zkc.admin") {
			t.Errorf("%s: %v:\n%s", words, err, out)
		}
	}
	expectZooKeeperExit(t, "dev", 2, "not on loopback")
}

func TestDevStopsWaitingForAddresses(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	defer cancel(nil)
	root := rootCommand()
	root.SetErr(&watchedWriter{seen: func(string) { cancel(cmdutil.Interruption{Signal: syscall.SIGTERM}) }})
	root.SetArgs([]string{"dev", "--port-base=9091", "--advertise=@" + filepath.Join(t.TempDir(), "never")})
	if err := root.ExecuteContext(ctx); err != nil {
		t.Error(err)
	}
}

func TestDevRefusesBadAddresses(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "short"), []byte("a:1,b:2"), 0o600); err != nil { // no newline
		t.Fatal(err)
	}
	for flags, want := range map[string]string{
		"--bind 0.0.0.0":                                      "add --advertise HOST",
		"--bind kafka":                                        "no IP address",
		"--bind 127.0.0.1:9092":                               "no IP address",
		"--admin kafka:9097":                                  "no IP address",
		"--admin :9097":                                       "not on loopback",
		"--set zkc.admin=0.0.0.0:9097":                        "not on loopback",
		"--advertise 0.0.0.0":                                 "clients cannot connect",
		"--advertise [::]:1,b:2,c:3":                          "clients cannot connect",
		"--advertise 9092":                                    "no host name",
		"--advertise a/b":                                     "no host name",
		"--advertise a..b":                                    "no host name",
		"--advertise :1,b:2,c:3":                              "no host name",
		"--advertise a,b,c":                                   "not HOST:PORT",
		"--advertise 1,2,3":                                   "not HOST:PORT",
		"--advertise a:0":                                     "not HOST:PORT",
		"--advertise a:65536":                                 "not HOST:PORT",
		"--advertise SSL://a:1":                               "not HOST:PORT",
		"--advertise a:1,A:1,c:3":                             "appears twice",
		"--advertise a:1,b:2,c:3":                             "requires --port-base",
		"--advertise @":                                       "name a file",
		"--advertise @f":                                      "requires --port-base",
		"--advertise @f --secure":                             "give only a HOST",
		"--advertise a:1 --secure":                            "give only a HOST",
		"--port-base 9091 --advertise a:1":                    "addresses is 1, and that of brokers 3",
		"--port-base 9091 --advertise @DIR/short":             "addresses is 2, and that of brokers 3",
		"--port-base 9091 --advertise @DIR":                   "is a directory",
		"--port-base 9091 --advertise 127.0.0.1:9091,b:2,c:3": "the controller's address",
		"--advertise a --kraft-migration --kafka DIR":         "loopback only",
	} {
		expectZooKeeperExit(t, "dev "+strings.ReplaceAll(flags, "DIR", dir), 2, want)
	}
}
