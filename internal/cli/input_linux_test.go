package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/memorycap"
)

func TestOversizedInputIsRefusedUnderAMemoryCap(t *testing.T) {
	memorycap.Run(t, 1<<30, func() { giveOversizedInput(t) })
}

func giveOversizedInput(t *testing.T) {
	t.Chdir(t.TempDir())
	const zoo = "dataDir=data\nsecureClientPort=1\nsecureClientPortAddress=127.0.0.1\n"
	for name, text := range map[string]string{
		"huge": "", "plan/all.json": "", "logs/meta.properties": "", "dev/secure/passwords.json": "",
		"provider": "config.providers=f\nconfig.providers.f.class=org.apache.kafka.common.config.provider.FileConfigProvider\nbroker.id=${f:/dev/zero:id}",
		"jaas":     "listeners=PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0\nsasl.enabled.mechanisms=PLAIN\nzkc.jaas.config=/dev/zero",
		"store":    "security.protocol=SSL\nssl.truststore.location=/dev/zero",
		"pem":      "security.protocol=SSL\nssl.ca.location=/dev/zero",
		"broker":   "listeners=PLAINTEXT://127.0.0.1:0\nlog.dirs=logs",
		"dynamic":  zoo + "dynamicConfigFile=/dev/zero",
		"password": zoo + "ssl.keyStore.passwordPath=/dev/zero",
	} {
		err := os.MkdirAll(filepath.Dir(name), 0o700)
		if err == nil {
			err = os.WriteFile(name, []byte(text), 0o600)
		}
		if err == nil && text == "" {
			err = os.Truncate(name, 4<<30) // sparse
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	endless, err := os.Open("/dev/zero")
	if err != nil {
		t.Fatal(err)
	}
	defer endless.Close()
	// No command gets as far as a connection, but some need an address first.
	address := strings.TrimSuffix(strings.TrimPrefix(emptyZooKeeper(t), "--zookeeper="), "/kafka")
	for _, tc := range [][2]string{
		{"config show --config /dev/zero", "4 MiB"},
		{"config show --config huge", "4 MiB"},
		{"config show --config provider", "4 MiB"},
		{"broker --config jaas", "4 MiB"},
		{"broker --config broker --zookeeper ADDRESS", "4 MiB"},
		{"status --zookeeper ADDRESS --zk-tls-config-file /dev/zero", "4 MiB"},
		{"topics list --bootstrap-server ADDRESS --command-config /dev/zero", "4 MiB"},
		{"topics list --bootstrap-server ADDRESS --command-config store", "16 MiB"},
		{"topics list --bootstrap-server ADDRESS --command-config pem", "16 MiB"},
		{"zookeeper /dev/zero", "4 MiB"},
		{"zookeeper dynamic", "4 MiB"},
		{"zookeeper password", "4 MiB"},
		{"dev --secure --data-dir dev --listen 127.0.0.1:0", "4 MiB"},
		{"kraft check --zookeeper ADDRESS --server-properties /dev/zero", "4 MiB"},
		{"doctor --zookeeper ADDRESS --ignore @huge", "64 MiB"},
		{"reassign execute --zookeeper ADDRESS --reassignment-json-file huge", "512 MiB"},
		{"reassign execute --zookeeper ADDRESS --reassignment-json-file plan", "512 MiB"},
		{"reassign generate --zookeeper ADDRESS --balance replicas --sizes huge", "512 MiB"},
		{"reassign execute --zookeeper ADDRESS --reassignment-json-file -", "512 MiB"},
	} {
		var out strings.Builder
		root := rootCommand()
		root.SetIn(endless)
		root.SetOut(&out)
		root.SetErr(&out)
		root.SetArgs(strings.Fields(strings.ReplaceAll(tc[0], "ADDRESS", address)))
		if err := root.ExecuteContext(t.Context()); err == nil || !strings.Contains(out.String()+err.Error(), "larger than "+tc[1]) {
			t.Errorf("%s: %v\n%s", tc[0], err, &out)
		}
	}
}
