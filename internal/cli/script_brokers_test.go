package cli

import (
	"context"
	"os"
	"regexp"
	"strconv"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/twmb/franz-go/pkg/kgo"
)

// expand replaces the variables in files: expand FILE...
func expand(ts *testscript.TestScript, _ bool, files []string) {
	for _, name := range files {
		ts.Check(os.WriteFile(ts.MkAbs(name), []byte(os.Expand(ts.ReadFile(name), ts.Getenv)), 0o644))
	}
}

// fill produces batches of a kilobyte: fill BROKER TOPIC BATCHES.
func fill(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 3 {
		ts.Fatalf("usage: fill BROKER TOPIC BATCHES")
	}
	n, err := strconv.Atoi(args[2])
	ts.Check(err)
	client, err := kgo.NewClient(kgo.SeedBrokers(args[0]), kgo.ProducerBatchCompression(kgo.NoCompression()))
	ts.Check(err)
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	for range n {
		ts.Check(client.ProduceSync(ctx, &kgo.Record{Topic: args[1], Value: make([]byte, 1000)}).FirstErr())
	}
}

// oneSession checks that a broker's registration and /controller have the same owner: onesession $ZK ID.
func oneSession(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: onesession ZOOKEEPER BROKER")
	}
	owner := func(path string) string {
		ts.Check(ts.Exec("zkcontroller", "zk", "get", path, "-o", "json", "--zookeeper", args[0]))
		return regexp.MustCompile(`owner": ?"0x[0-9a-f]{2,}`).FindString(ts.ReadFile("stdout"))
	}
	if a, b := owner("/controller"), owner("/brokers/ids/"+args[1]); a == "" || a != b {
		ts.Fatalf("/controller has %q, the registration %q", a, b)
	}
}
