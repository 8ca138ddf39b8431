package recovery

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

func startTiered(t *testing.T) *single {
	return startSingle(t, "remote.log.storage.system.enable=true", "remote.log.manager.task.interval.ms=200",
		"remote.log.storage.manager.class.path="+filepath.Join(testenv.KafkaJars(t, "tiered-3.9.1"), "*"),
		"remote.log.storage.manager.class.name=org.apache.kafka.server.log.remote.storage.LocalTieredStorage", "rsm.config.dir="+t.TempDir(),
		"remote.log.metadata.manager.listener.name=PLAINTEXT", "rlmm.config.remote.log.metadata.topic.replication.factor=1",
		"rlmm.config.remote.log.metadata.topic.num.partitions=1", "log.local.retention.bytes=1024")
}

// awaitOffload returns once the first records of a topic are only in the remote tier.
func (s *single) awaitOffload(topic string) {
	testenv.Eventually(s.T, topic+" has lost its first local segment", func() bool {
		_, err := os.Stat(filepath.Join(s.broker.LogDir(), topic+"-0", "00000000000000000000.log"))
		return os.IsNotExist(err)
	})
}

func (s *single) wantTiered(want map[string]bool) {
	s.Helper()
	for topic, tiered := range want {
		if got := s.run("zk", "get", "--raw", "/config/topics/"+topic); strings.Contains(got, `"remote.storage.enable":"true"`) != tiered {
			s.Errorf("the settings of %s are %s", topic, got)
		}
	}
}

func TestTieredStorageStaysOn(t *testing.T) {
	s := startTiered(t)
	s.create("always", "remote.storage.enable=true", "local.retention.bytes=600", "retention.ms=86400000")
	s.create("since")
	s.create("never")
	old := s.snapshot()
	s.alter("since", "remote.storage.enable", "true")
	all := map[string]bool{"always": true, "since": true, "never": false}
	for topic, tiered := range all {
		if s.fill(topic, recordsPerTopic, 0); tiered {
			s.awaitOffload(topic)
		}
	}
	check := func() {
		t.Helper()
		s.awaitCleaning()
		s.wantAll("always", "since", "never")
		s.wantTiered(all)
	}

	t.Log("=== with an outdated backup, after a kill")
	s.broker.Kill()
	scan := s.scan()
	if out, _ := program.Run(t, "recover", "check", scan, "--backup", old, "-o", "json"); !strings.Contains(out, "topic since has signs of tiered storage") {
		t.Errorf("check does not name the topic:\n%s", out)
	}
	later := s.rebuild(scan, "--backup", old)
	check()
	for _, d := range later {
		s.run(strings.Fields(d.Command)[1:]...)
	}
	check()

	t.Log("=== recover topic")
	s.restoreTopic("since", old)
	s.restoreTopic("never", old)
	check()

	t.Log("=== without a backup, after a clean shutdown")
	s.broker.Stop()
	scan = s.scan()
	var scanned struct {
		Replicas []struct {
			Topic          string
			StartNotRaised bool `json:"start_not_raised"`
		}
	}
	data, err := os.ReadFile(scan)
	must(t, err)
	must(t, json.Unmarshal(data, &scanned))
	for _, r := range scanned.Replicas {
		if r.StartNotRaised != all[r.Topic] {
			t.Errorf("the scan has %+v", r)
		}
	}
	s.rebuild(scan)
	check()
	s.run("topics", "alter", "since", "--unset", "retention.ms", "--unset", "local.retention.ms", "--unset", "local.retention.bytes")
	check()
}
