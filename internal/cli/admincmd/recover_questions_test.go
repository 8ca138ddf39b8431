package admincmd

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/logscan"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// scansWithOldFolders writes the scans of three brokers. While broker 3 was dead, two topics were created
// again, and 40 partitions of 20 topics were started empty.
func scansWithOldFolders(t *testing.T) (files []string) {
	const day = 24 * 60 * 60 * 1000
	for id := range kafka.BrokerID(3) {
		s := logscan.Scan{Version: 1, Revision: logscan.Revision, Broker: id + 1, LogDirs: []string{"/data"}, LastActive: 20_002 * day}
		age, epoch := int64(1), int32(5)
		if s.Broker == 3 {
			age, epoch, s.LastActive = 2, 1, s.LastActive-day
		}
		add := func(topic string, n int32, id byte, end int64) {
			at := (20_003 - age) * day
			s.Replicas = append(s.Replicas, logscan.Replica{Topic: topic, Partition: n, TopicID: kafka.TopicID{id}.String(), End: end, HighWatermark: end,
				LastEpoch: epoch, Epochs: []logscan.Epoch{{Epoch: epoch}}, FirstTime: at, LastTime: at, Modified: at})
			if last := &s.Replicas[len(s.Replicas)-1]; end > 0 {
				last.LastBatches = []logscan.Batch{{Offset: end - 1, Checksum: uint32(age)}}
			}
		}
		for n := range int32(500) {
			add("large", n, byte(age), 0)
		}
		add("small", 0, byte(2+age), 10*age)
		for i := range byte(20) {
			add(fmt.Sprint("emptied-", i), 0, 10+i, 10*age)
			add(fmt.Sprint("emptied-", i), 1, 10+i, 10*age)
		}
		data, err := json.Marshal(s)
		files = append(files, filepath.Join(t.TempDir(), "scan.json"))
		if err == nil {
			err = os.WriteFile(files[id], data, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return files
}

func TestQuestionsAboutOneDeadBrokerFitOnTwoScreens(t *testing.T) {
	args := append(scansWithOldFolders(t), "--save", filepath.Join(t.TempDir(), "rebuilt.jsonl"))
	build := func() (string, error) {
		var out strings.Builder
		cmd := recoverBuildCommand()
		cmd.SilenceUsage = true
		cmd.SetArgs(args)
		cmd.SetOut(&out)
		cmd.SetErr(&out)
		err := cmd.ExecuteContext(t.Context())
		return out.String(), err
	}
	out, err := build()
	t.Log("\n" + out)
	answers := regexp.MustCompile(`(?m)^   - (?:RECOMMENDED: )?to leave out \d+ folders on broker 3,.*\n(?:     \S.*\n)*       (--\S+) (\S+)$`).FindAllStringSubmatch(out, -1)
	if err == nil || strings.Count(out, "\n") > 2*24 || len(answers) == 0 || len(answers) > 3 {
		t.Fatalf("%d lines, %d answers, and the error %v", strings.Count(out, "\n"), len(answers), err)
	}
	for _, answer := range answers {
		args = append(args, answer[1:]...)
	}
	if out, err = build(); err != nil || !strings.Contains(out, "22 topics with 541 partitions and 1082 replicas") {
		t.Errorf("%v\n%s", err, out)
	}
}
