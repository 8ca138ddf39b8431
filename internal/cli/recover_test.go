package cli

import (
	"context"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// The scripts get $ZK, a free address for the ZooKeeper of dev.
func TestRecoverScripts(t *testing.T) {
	t.Parallel()
	cmds := maps.Clone(commands)
	cmds["findbroker"], cmds["consume"], cmds["scan"] = findBroker, consume, scanBrokers
	cmds["put"], cmds["holds"] = putKeys, holdsValues
	cmds["copydir"] = func(ts *testscript.TestScript, _ bool, args []string) {
		ts.Check(os.CopyFS(ts.MkAbs(args[1]), os.DirFS(ts.MkAbs(args[0]))))
	}
	testscript.Run(t, testscript.Params{Dir: "testdata/recover", Cmds: cmds, Setup: func(e *testscript.Env) error {
		e.Setenv("ZK", "127.0.0.1:"+strconv.Itoa(testenv.FreePort(t)))
		return nil
	}})
}

// findBroker sets $BROKER to the address of broker 2 of the cluster at $ZK.
func findBroker(ts *testscript.TestScript, _ bool, _ []string) {
	ts.Check(ts.Exec("zkcontroller", "zk", "get", "/brokers/ids/2", "--zookeeper", ts.Getenv("ZK")))
	ts.Setenv("BROKER", regexp.MustCompile(`127\.0\.0\.1:\d+`).FindString(ts.ReadFile("stdout")))
}

// scanBrokers writes 1.json to 3.json from a data folder of dev: scan DIR.
func scanBrokers(ts *testscript.TestScript, _ bool, args []string) {
	for _, id := range []string{"1", "2", "3"} {
		ts.Check(ts.Exec("zkcontroller", "recover", "scan", args[0]+"/broker-"+id))
		ts.Check(os.WriteFile(ts.MkAbs(id+".json"), []byte(ts.ReadFile("stdout")), 0o644))
	}
}

// consume reads a topic from its beginning until it has that many records: consume BROKER TOPIC RECORDS.
func consume(ts *testscript.TestScript, _ bool, args []string) {
	missing, err := strconv.Atoi(args[2])
	ts.Check(err)
	client, err := kgo.NewClient(kgo.SeedBrokers(args[0]), kgo.ConsumeTopics(args[1]))
	ts.Check(err)
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	for missing > 0 {
		missing -= client.PollFetches(ctx).NumRecords()
		if ctx.Err() != nil {
			ts.Fatalf("%d records are missing", missing)
		}
	}
}

// putKeys writes one batch for each record; one without a value is a tombstone: put BROKER TOPIC KEY=VALUE...
func putKeys(ts *testscript.TestScript, _ bool, args []string) {
	client, err := kgo.NewClient(kgo.SeedBrokers(args[0]), kgo.ProducerBatchCompression(kgo.NoCompression()))
	ts.Check(err)
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	for _, pair := range args[2:] {
		key, value, _ := strings.Cut(pair, "=")
		record := &kgo.Record{Topic: args[1], Key: []byte(key)}
		if value != "" {
			record.Value = []byte(value)
		}
		ts.Check(client.ProduceSync(ctx, record).FirstErr())
	}
}

// holdsValues waits until a replica's segments have exactly these values, which begin with "value-": holds FOLDER VALUE...
func holdsValues(ts *testscript.TestScript, _ bool, args []string) {
	value := regexp.MustCompile(`value-[a-z]+`)
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		segments, err := filepath.Glob(filepath.Join(ts.MkAbs(args[0]), "*.log"))
		ts.Check(err)
		var got []string
		for _, name := range segments {
			data, _ := os.ReadFile(name) // the cleaner may have replaced it
			got = append(got, value.FindAllString(string(data), -1)...)
		}
		if slices.Equal(got, args[1:]) {
			return
		}
		if time.Now().After(deadline) {
			ts.Fatalf("%s has %q", args[0], got)
		}
	}
}
