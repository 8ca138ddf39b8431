package incidents

import (
	"cmp"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/zkcontroller/zkcontroller/kafka"
)

const scriptsFile = "testdata/scripts.yaml"

// script is a set-up and a series of incidents. "run" takes over before the first step, unless a step says when.
type script struct {
	Name       string
	Slower     string   `yaml:",omitempty"` // why real brokers are known to recover more slowly; docs/performance.md says so too
	Virtual    bool     `yaml:",omitempty"` // it is not worth the time of real servers
	Kafka      string   // the release
	AlsoOn     []string `yaml:"alsoOn,omitempty,flow"` // further releases on which a script of scripts.yaml is played
	Brokers    int      // their ids begin with 1
	Sessions   []int    `yaml:",omitempty,flow"`      // the brokers' session timeouts in seconds; by default 7, 8, 9 and so on
	RunSession int      `yaml:"runSession,omitempty"` // that of "run"; by default 10
	Listeners  bool     `yaml:",omitempty"`           // clients use a listener of their own
	Chroot     bool     `yaml:",omitempty"`           // the cluster has a path of its own in ZooKeeper
	Standby    bool     `yaml:",omitempty"`           // a second "run" stands by
	OwnFile    bool     `yaml:"ownFile,omitempty"`    // "run" is started with the file of broker 1
	File       []string `yaml:",omitempty,flow"`      // KEY=VALUE in every broker's file
	Steps      string   // one on each line

	production `yaml:",inline"`
	guardSetUp `yaml:",inline"`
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

func (s script) withSteps(steps [][]string) script {
	s.Steps = ""
	for _, words := range steps {
		s.Steps += strings.Join(words, " ") + "\n"
	}
	return s
}

// firstRounds cuts off the steps that follow n rounds.
func (s script) firstRounds(n int) script {
	steps := s.steps()
	for i, words := range steps {
		if words[0] == "next" {
			if n--; n == 0 {
				return s.withSteps(steps[:i])
			}
		}
	}
	return s
}

// count returns how many steps have one of the verbs.
func (s script) count(verbs ...string) int {
	return len(slices.DeleteFunc(s.steps(), func(words []string) bool { return !slices.Contains(verbs, words[0]) }))
}

// session returns a party's session timeout. By default the brokers' differ, so that sessions that are cut at once end
// one by one, as they do by chance, and that of "run" outlasts them.
func (s script) session(of party) time.Duration {
	seconds := 10
	switch {
	case isBroker(of) && s.Sessions != nil:
		seconds = s.Sessions[of-1]
	case isBroker(of):
		seconds = 6 + int(of)
	case isOurs(of) && s.RunSession != 0:
		seconds = s.RunSession
	}
	return time.Duration(seconds) * time.Second
}

func (s script) longestSession() (longest time.Duration) {
	for _, id := range s.ids() {
		longest = max(longest, s.session(id))
	}
	return longest
}

// longestGrant is ZooKeeper's maxSessionTimeout: its default, unless the script needs more.
func (s script) longestGrant() time.Duration {
	return max(20*tickTime, s.longestSession(), s.session(ourID))
}

func (s script) chroot() string {
	if s.Chroot {
		return "/kafka/main"
	}
	return ""
}

// needsRegistration reports whether the brokers look for the controller below /brokers/ids (docs/running.md).
func (s script) needsRegistration() bool { return strings.HasPrefix(s.Kafka, "2.") }

// String returns the script as an entry of scripts.yaml.
func (s script) String() string {
	var text strings.Builder
	encoder := yaml.NewEncoder(&text)
	encoder.SetIndent(2)
	_ = encoder.Encode([]script{s}) // it has only numbers and text
	return text.String()
}

// writtenScripts returns a script that has several releases once for each, with the release at the end of its name.
func writtenScripts(t testing.TB) (scripts []script) {
	for _, s := range scriptsOf(t, scriptsFile) {
		for _, release := range append([]string{s.Kafka}, s.AlsoOn...) {
			one := s
			one.Kafka, one.AlsoOn = release, nil
			if s.AlsoOn != nil {
				one.Name += "-" + release
			}
			scripts = append(scripts, one)
		}
	}
	return scripts
}

// scriptsOf reads a file of scripts, unless -incidents.file names another.
func scriptsOf(t testing.TB, usual string) (scripts []script) {
	path := cmp.Or(*scriptsFlag, usual)
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	decoder := yaml.NewDecoder(file)
	decoder.KnownFields(true)
	if err := decoder.Decode(&scripts); err != nil {
		t.Fatalf("%s: %v", path, err)
	}
	for _, s := range scripts { // before minutes are spent on the steps that precede a mistake
		if s.Brokers < 1 || s.Sessions != nil && len(s.Sessions) != s.Brokers {
			t.Fatalf("%s: %s has %d brokers and %d sessions; give at least one broker, and a session for each or none", path, s.Name, s.Brokers, len(s.Sessions))
		}
		if err := s.production.check(); err != nil {
			t.Fatalf("%s: %s: %v", path, s.Name, err)
		}
		for _, words := range s.steps() {
			if verb, known := verbs[words[0]]; !known || len(words)-1 < verb.needs {
				t.Fatalf("%s: %s has the unknown or incomplete step %q; steps_test.go lists the steps", path, s.Name, strings.Join(words, " "))
			}
		}
	}
	return scripts
}
