package remedies

import (
	"bytes"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// startThrottled fills the first partition with 12 MB, and begins to add a replica. It writes plan.json.
func (s scene) startThrottled(rate string) {
	for range 20 {
		_, err := s.request(s.id('a'), &kmsg.ProduceRequest{Version: 7, Acks: -1, TimeoutMillis: 1000, Topics: []kmsg.ProduceRequestTopic{{
			Topic: s.topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batchOf(bytes.Repeat([]byte{'x'}, 600_000))}}}}})
		s.must(err)
	}
	s.must(os.WriteFile("plan.json", zkpaths.EncodeReassignments([]zkpaths.Reassignment{{Partition: s.first(), Replicas: s.ids("ab")}}), 0o600))
	s.do("reassign", "execute", "plan.json", "--throttle", rate)
}

const tooSlow = `broker 12 has [\d.]+ MiB left to copy, which would take [\d.]+ (days|h) at its throttle of 50 bytes a second`

func TestAThrottleInTheWrongUnit(t *testing.T) {
	onScene(t, kafka.V3_9IV0, "a", func(s scene) {
		s.startThrottled("50")
		s.settle()
		s.says("reassign verify plan.json", 5, "warning: "+tooSlow)
		s.says("wait --timeout 20s", 3, "warning: "+tooSlow)
		s.flags = []string{"--probe"}
		steps := s.todo(s.diagnose())
		if len(steps) != 1 || steps[0].Name != "reassignment-slow" {
			s.t.Fatalf("the steps are %+v", steps)
		}
		command := steps[0].Remedy[0].Run
		unset := exec.Command("/bin/sh", "-c", "zkcontroller() { :; }; "+command)
		unset.Env = []string{}
		if out, err := unset.CombinedOutput(); err == nil || !strings.Contains(string(out), "THROTTLE") {
			s.t.Errorf("without THROTTLE, the command must ask for it: %v\n%s", err, out)
		}
		if code := s.typeIn(command, s.dir); code != 0 {
			s.t.Fatal("exit code ", code)
		}
		s.says("reassign verify plan.json --wait", 0, "complete")
	})
}

func TestWaitsWarnAndGoOn(t *testing.T) {
	const stopped = "warning: no progress: the replicas that broker 12 is copying did not grow"
	const zooKeeper, brokers = " --zookeeper " + zooKeeperAddress, " --bootstrap-server broker-11:9092"
	for i, c := range []struct {
		command, rate string
		paused        bool
		want          string // the only warning
	}{
		{"reassign verify plan.json --wait" + zooKeeper, "200000", false, ""},
		{"wait" + brokers, "200000", false, ""},
		{"reassign verify plan.json --wait" + brokers, "200000", true, stopped},
		{"wait" + brokers, "200000", true, stopped},
		{"reassign execute plan.json --wait --throttle 50" + zooKeeper, "50", false, tooSlow},
	} {
		if !testenv.Full() && i != 2 { // each takes about a second
			continue
		}
		onScene(t, kafka.V3_9IV0, "a", func(s scene) {
			s.startThrottled(c.rate)
			if c.paused {
				s.settle()
				s.fault(s.id('b'), "pause", s.first().String())
			}
			_, notes, _ := s.call(nil, strings.Fields(c.command)...)
			warnings := regexp.MustCompile(`warning: .*|cannot tell .*`).FindAllString(notes, -1)
			waitedToTheEnd := strings.Contains(notes, "deadline exceeded")
			if c.want == "" && (warnings != nil || waitedToTheEnd) {
				s.t.Errorf("%s: a healthy reassignment gave:\n%s", c.command, notes)
			}
			if c.want != "" && (len(warnings) != 1 || !regexp.MustCompile(c.want).MatchString(warnings[0]) || !waitedToTheEnd) {
				s.t.Errorf("%s: want one warning %q, got:\n%s", c.command, c.want, notes)
			}
		})
	}
}
