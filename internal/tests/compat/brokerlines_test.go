package compat

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// logBrokerLines returns the event log of two runs of "dev". In the first, a leader announces an ISR change, a client
// causes a topic, and a record is lost. In the second, a reassignment replaces the leader that proposes an ISR.
func logBrokerLines(t *testing.T) []byte {
	path := filepath.Join(t.TempDir(), "events.jsonl")
	dev := func(t *testing.T, flags string) (zk string, fault func(string)) {
		zk, admin := freeAddress(t), freeAddress(t)
		start(t, "dev --brokers 2 --listen "+zk+" --admin "+admin+" --record "+path+" "+flags)
		awaitOutput(t, "status --health --broker 2 --zookeeper "+zk, "")
		awaitOutput(t, "topics create --topic orders --replica-assignment 2:1 --zookeeper "+zk, "")
		awaitOutput(t, "topics describe -o json --zookeeper "+zk, `"leader": 2`)
		return zk, func(args string) { awaitOutput(t, "fault "+args+" --admin "+admin, "") }
	}
	t.Run("record a loss", func(t *testing.T) {
		zk, fault := dev(t, "--profile 2.6 --lag-time-ms 600000")
		fault("restart 1")
		awaitLogged(t, path, `"event":"IsrAnnouncement"`)
		ctx, client := connect(t, zk, kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite(), kgo.AllowAutoTopicCreation())
		must(t, client.ProduceSync(ctx, &kgo.Record{Topic: "new"}).FirstErr())
		awaitLogged(t, path, `"event":"TopicAutoCreated"`)
		fault("pause 1")
		must(t, client.ProduceSync(ctx, nthRecord(0)).FirstErr())
		fault("kill 2")
		awaitLogged(t, path, `"event":"RecordsLost"`)
	})
	t.Run("record a proposal", func(t *testing.T) {
		zk, _ := dev(t, "--profile 3.9 --brokers 3")
		awaitOutput(t, "topics create --topic a --replica-assignment 2:1 --zookeeper "+zk, "")
		awaitOutput(t, "topics describe --topic a -o json --zookeeper "+zk, `"leader": 2`)
		awaitOutput(t, "reassign execute --reassignment-json-file testdata/plan.json --zookeeper "+zk, "")
		awaitLogged(t, path, `"event":"IsrProposal"`)
	})
	text, err := os.ReadFile(path)
	must(t, err)
	return text
}

// TestBrokerLines checks that the notes, proposals and announcements of brokers are shown, and disturb no replay.
func TestBrokerLines(t *testing.T) {
	t.Parallel()
	recordFile(t, "brokers.jsonl", func() []byte { return logBrokerLines(t) })
	for _, path := range recordings(t, "brokers.jsonl") {
		t.Run(releaseOf(path), func(t *testing.T) {
			out, code := run(t, "timeline show --all -o json "+path)
			var shown struct{ Events []loggedEvent }
			must(t, json.Unmarshal([]byte(out), &shown))
			facts := append(fields("timeline show", out), fmt.Sprint("timeline show: exit ", code))
			for _, e := range shown.Events {
				facts = append(facts, "timeline show: has the event "+e.Event)
			}
			recordFile(t, "brokers.txt", func() []byte { return joinLines(facts) })
			checkFile(t, filepath.Join(filepath.Dir(path), "brokers.txt"), facts)
			checkReplay(t, path, false)
		})
	}
}
