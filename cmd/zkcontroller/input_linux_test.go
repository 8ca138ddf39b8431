package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// underMemoryCap runs the calling test again in a process that can grow by at most room bytes.
// It returns true in that process.
func underMemoryCap(t *testing.T, room uint64) bool {
	const variable = "ZKC_TEST_MEMORY_CAP"
	if info, ok := debug.ReadBuildInfo(); ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		t.Skip("the race detector needs more address space than the cap leaves")
	}
	if os.Getenv(variable) == "" {
		child := exec.CommandContext(t.Context(), "/proc/self/exe", "-test.v", "-test.run=^"+t.Name()+"$")
		// Each thread takes address space, so their number must not depend on the machine.
		child.Env = append(os.Environ(), variable+"=1", "GOMAXPROCS=2", "MALLOC_ARENA_MAX=1")
		out, err := child.CombinedOutput()
		if strings.Contains(string(out), "--- SKIP") {
			t.Skipf("%s", out)
		} else if err != nil || !strings.Contains(string(out), "--- PASS") {
			t.Errorf("%v\n%.4000s", err, out)
		}
		return false
	}
	var pages uint64
	statm, err := os.ReadFile("/proc/self/statm")
	if err == nil {
		_, err = fmt.Sscan(string(statm), &pages)
	}
	if limit := pages*uint64(os.Getpagesize()) + room; err == nil {
		err = syscall.Setrlimit(syscall.RLIMIT_AS, &syscall.Rlimit{Cur: limit, Max: limit})
	}
	if err != nil {
		t.Skipf("cannot cap the memory: %v", err)
	}
	return true
}

func TestOversizedInputIsRefusedUnderAMemoryCap(t *testing.T) {
	if !underMemoryCap(t, 1<<30) {
		return
	}
	t.Chdir(t.TempDir())
	const zoo = "dataDir=data\nsecureClientPort=1\nsecureClientPortAddress=127.0.0.1\n"
	for name, text := range map[string]string{
		"huge": "", "plan/all.json": "", "logs/meta.properties": "", "dev/secure/passwords.json": "", "cases/R-001.json": "",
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
		{"cases run cases", "64 MiB"},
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
