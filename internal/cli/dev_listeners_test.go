package cli

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// loginsFile returns a broker's file with a SASL listener for the user alice, and with more lines.
func loginsFile(t *testing.T, more ...string) string {
	t.Helper()
	lines := append([]string{"listeners=SASL_PLAINTEXT://:9093,PLAINTEXT://:9092", "sasl.enabled.mechanisms=PLAIN",
		"listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required " +
			`username="alice" password="hunter2" user_alice="hunter2";`}, more...)
	file := filepath.Join(t.TempDir(), "server.properties")
	if err := os.WriteFile(file, []byte(strings.Join(lines, "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestFixtureWithLogins(t *testing.T) {
	t.Parallel()
	f := startFixtureProcess(t, "--brokers 1 --topic orders:1:1 --advertise-second localhost --config "+loginsFile(t))
	listeners, _ := f.fields["listeners"].(map[string]any)
	if listeners["PLAINTEXT"] != f.Bootstrap || listeners["SECOND"] != f.fields["second_bootstrap_servers"] || f.fields["warnings"] != nil {
		t.Errorf("the ready line: %v", f.fields)
	}
	secured := fmt.Sprint(listeners["SASL_PLAINTEXT"])
	for servers, options := range map[string][]kgo.Opt{
		f.Bootstrap:                     nil,
		fmt.Sprint(listeners["SECOND"]): nil,
		secured:                         {kgo.SASL(plain.Auth{User: "alice", Pass: "hunter2"}.AsMechanism())},
	} {
		client := (&fixtureProcess{Bootstrap: servers}).client(t, options...)
		if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr(); err != nil {
			t.Errorf("%s: %v", servers, err)
		}
	}

	configs, err := kadm.NewClient(f.client(t)).DescribeBrokerConfigs(t.Context(), 1)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range configs[0].Configs {
		if value := c.MaybeValue(); strings.Contains(value, "hunter2") || c.Key == "listeners" && !strings.Contains(value, secured) {
			t.Errorf("DescribeConfigs has %s=%s", c.Key, value)
		}
	}
	port := dashboardClient{t, "http://" + f.Admin}
	port.want("GET /fixture/cluster", http.StatusOK, `"SASL_PLAINTEXT":"`+secured)
	for _, path := range []string{"/", "/znodes/brokers/ids/1", "/timeline", "/fixture/cluster", "/fixture/timeline", "/metrics"} {
		if status, body := port.do("GET "+path, ""); status != http.StatusOK || strings.Contains(body, "hunter2") {
			t.Errorf("%s: status %d: %.200q", path, status, body)
		}
	}
	f.end(t)
}

func TestFlagsThatContradictListeners(t *testing.T) {
	t.Parallel()
	both := loginsFile(t)
	onlySASL := loginsFile(t, "listeners=SASL_PLAINTEXT://:9093", "security.inter.broker.protocol=SASL_PLAINTEXT", "sasl.mechanism.inter.broker.protocol=PLAIN")
	for _, tc := range []struct{ file, flags, want string }{
		{both, "", "give it to dev --fixture"},
		{both, "--fixture --secure", "--secure makes its own listeners"},
		{both, "--fixture --port-base 65000", "would have port 66003"},
		{both, "--fixture --brokers 1 --port-base 20000 --advertise localhost:1", "give only a HOST"},
		{onlySASL, "--fixture --advertise-second localhost", "would add a plain one"},
	} {
		cmd := testenv.Command(t.Context(), installed(t), append([]string{"dev", "--config", tc.file}, strings.Fields(tc.flags)...)...)
		if _, err := cmd.StdinPipe(); err != nil { // a fixture ends when it closes
			t.Fatal(err)
		}
		if out, err := cmd.CombinedOutput(); err == nil || !strings.Contains(string(out), tc.want) {
			t.Errorf("%s: %v, %s; want %q", tc.flags, err, out, tc.want)
		}
	}
}

// Test suites give :9092 and run in parallel, so the key must not fix the port.
func TestWarningAboutPlainListenersNamesPorts(t *testing.T) {
	t.Parallel()
	for _, key := range []string{"listeners", "advertised.listeners"} {
		f := startFixtureProcess(t, "--brokers 1 --set "+key+"=PLAINTEXT://localhost:9092")
		want := "no effect: " + key + "; to fix the brokers' ports, give --ports"
		if warnings := fmt.Sprint(f.fields["warnings"]); !strings.Contains(warnings, want) || strings.HasSuffix(f.Bootstrap, ":9092") {
			t.Errorf("the broker is at %s, with the warnings %s", f.Bootstrap, warnings)
		}
		f.end(t)
	}
}
