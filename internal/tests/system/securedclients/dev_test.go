package securedclients

import (
	"context"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// tryDevFiles gives each file of dev --secure, unchanged, to the client that it is meant for.
func tryDevFiles(t *testing.T, java driver) {
	data := t.TempDir()
	dev := start(t, testenv.Command(t.Context(), binary, "dev", "--secure", "--data-dir", data, "--topic", "t1:1:3"))
	check(t, dev.await(func() error { return dev.logged("Ready in ") }))
	_, rest, _ := strings.Cut(dev.Output(), "ZooKeeper   ")
	zookeeper, dir := strings.Fields(rest)[0], filepath.Join(data, "secure")
	for _, c := range []struct{ file, do, want string }{
		{"admin", "ALLOW User:bob * READ TOPIC LITERAL t1", "ok"},
		{"alice", "ALLOW User:bob * WRITE TOPIC LITERAL t1", "31:"},
		{"alice", "produce-idempotent t1", "ok"},
		{"alice", "consume t1 g1", "ok hello"},
		{"alice-plain", "consume t1", "ok hello"},
		{"alice-tls", "consume t1", "ok hello"},
		{"alice-oauth", "consume t1", "ok hello"},
		{"nobody", "consume t1", "29:"},
	} {
		t.Run(c.file+".properties", func(t *testing.T) {
			check(t, compare(java(login{file: filepath.Join(dir, c.file+".properties")}, patience, strings.Fields(c.do)), c.want))
		})
	}
	t.Run("truststore.p12", func(t *testing.T) {
		l := login{file: filepath.Join(dir, "alice.properties"), trust: filepath.Join(dir, "truststore.p12")}
		check(t, compare(java(l, patience, []string{"consume", "t1"}), "ok hello"))
	})
	t.Run("zookeeper.properties", func(t *testing.T) {
		words := strings.Fields("kafka-configs --alter --add-config SCRAM-SHA-512=[password=dave-pw] --entity-type users --entity-name dave")
		words = append(words, "--zookeeper", zookeeper, "--zk-tls-config-file", filepath.Join(dir, "zookeeper.properties"))
		check(t, compare(java(login{}, patience, words), "ok"))
	})
	t.Run("alice.librdkafka", func(t *testing.T) {
		file := filepath.Join(dir, "alice.librdkafka")
		kcat(t, "from kcat\n", "-F", file, "-P", "-t", "t1")
		if out := kcat(t, "", "-F", file, "-C", "-t", "t1", "-e"); !strings.Contains(out, "from kcat\n") {
			t.Errorf("kcat did not read its record:\n%s", out)
		}
	})
}

func kcat(t *testing.T, input string, args ...string) string {
	testenv.Require(t, testenv.Kcat)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	cmd := testenv.Command(ctx, "kcat", args...)
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("kcat %s: %v\n%s", args, err, out)
	}
	return string(out)
}
