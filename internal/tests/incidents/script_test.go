package incidents

import (
	"crypto/sha256"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// script is one incident. Broker 1 is the first controller; "run" takes over before the first step, unless a step
// says when.
type script struct {
	Name      string
	Kafka     string   // the release
	Brokers   int      // their ids begin with 1
	Listeners bool     // clients use a listener of their own
	Chroot    bool     // the cluster has a path of its own in ZooKeeper
	File      []string // KEY=VALUE in every broker's file
	Steps     string   // one on each line
	Slower    string   // why real brokers are known to recover more slowly; docs/performance.md says so too
}

func (s script) ids() []kafka.BrokerID {
	var ids []kafka.BrokerID
	for id := range kafka.BrokerID(s.Brokers) {
		ids = append(ids, id+1)
	}
	return ids
}

func (s script) steps() (steps [][]string) {
	for line := range strings.Lines(s.Steps) {
		if words := strings.Fields(line); len(words) > 0 {
			steps = append(steps, words)
		}
	}
	return steps
}

func (s script) has(verb string) bool {
	return slices.ContainsFunc(s.steps(), func(words []string) bool { return words[0] == verb })
}

func (s script) chroot() string {
	if s.Chroot {
		return "/kafka/main"
	}
	return ""
}

// needsRegistration reports whether the brokers look for the controller below /brokers/ids (docs/running.md).
func (s script) needsRegistration() bool { return strings.HasPrefix(s.Kafka, "2.") }

// digest shows whether a recorded outcome is of this script.
func (s script) digest() string {
	sum := sha256.Sum256(fmt.Append(nil, s.Kafka, s.Brokers, s.Listeners, s.Chroot, s.File, s.steps()))
	return fmt.Sprintf("%x", sum[:6])
}

func writtenScripts(t *testing.T) (scripts []script) {
	file, err := os.Open("testdata/scripts.yaml")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	decoder := yaml.NewDecoder(file)
	decoder.KnownFields(true)
	if err := decoder.Decode(&scripts); err != nil {
		t.Fatalf("%s: %v", file.Name(), err)
	}
	for _, s := range scripts { // before minutes are spent on the steps that precede a mistake
		for _, words := range s.steps() {
			if verbs[words[0]] == nil {
				t.Fatalf("%s: %s has the unknown step %q; play_test.go lists the steps", file.Name(), s.Name, words[0])
			}
		}
	}
	return scripts
}
