package manual

import (
	"encoding/json"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
)

const (
	running     = "docs/running.md"
	showState   = "zkcontroller zk get --raw /brokers/topics/orders/partitions/0/state"
	emptyBroker = kafka.BrokerID(3) // loses its disk in each procedure
)

// Each procedure leaves a healthy cluster under a broker's controller. Only the last one loses records.
var procedures = []struct {
	name string
	play func(*site)
}{
	{"power failure", (*site).powerFailure},
	{"replacement", (*site).replaceWhileGuarding},
	{"last copy", (*site).saveLastCopy},
}

func TestProceduresKeepRecords(t *testing.T) {
	t.Parallel()
	for _, p := range procedures {
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			p.play(newSite(t, startEmulated))
		})
	}
}

func TestProceduresOnRealBrokers(t *testing.T) {
	testenv.Require(t, testenv.Kafka)
	s := newSite(t, startKafka)
	for _, p := range procedures {
		p.play(s)
	}
}

// phrases maps patterns to what a reader does on finding them. The argument is the pattern's group, if it has one.
type phrases map[string]func(string)

var numberedStep = regexp.MustCompile(`(?m)^\d\. .*(\n .*)*`)

// followSteps does what the numbered steps of a section say, in their order, and nothing else.
func (s *site) followSteps(heading string, known phrases) {
	steps := numberedStep.FindAllString(Section(s.T, running, heading), -1)
	if steps == nil {
		s.Fatalf("%q has no steps", heading)
	}
	for _, step := range steps {
		step = words(step)
		byPosition := map[int]func(){}
		for pattern, do := range known {
			if match := regexp.MustCompile(pattern).FindStringSubmatch(step); match != nil {
				byPosition[strings.Index(step, match[0])] = func() { do(match[len(match)-1]) }
			}
		}
		if len(byPosition) == 0 {
			s.Fatalf("the test does not know this step of %q: %s", heading, step)
		}
		for _, at := range slices.Sorted(maps.Keys(byPosition)) {
			byPosition[at]()
		}
	}
}

func (s *site) powerFailure() {
	s.startRun("--take-over")
	s.awaitLog("ready")
	s.zk.Kill()
	s.runs[0].Kill()
	s.runs = nil
	for _, b := range s.brokers {
		b.Kill()
	}
	s.must(os.RemoveAll(s.brokers[emptyBroker].LogDir()))

	s.followSteps("After a power failure", phrases{
		"Start ZooKeeper": func(string) { s.must(s.zk.Restart()) },
		"wait until it has dropped the dead brokers":                func(string) { s.awaitOutput("zkcontroller zk ls /brokers/ids", "") },
		"Start `run` with `(.*?)`":                                  func(flag string) { s.startRun(flag + " 3.9") },
		"Wait until it logs `(.*?)`":                                s.awaitLog,
		"Start the brokers that still have their partition folders": func(string) { s.startBrokers(1, 2) },
		"Follow `(.*?)` until every partition has a leader":         s.followUntilLed,
		"Start the remaining brokers":                               func(string) { s.startBrokers(emptyBroker) },
	})
	s.expectAllRecords("the power failure")
	s.returnToKafka()
}

func (s *site) replaceWhileGuarding() {
	s.startRun("--take-over")
	s.awaitLog("ready")
	s.emptyLastInSync()
	s.startBrokers(2)
	s.awaitLog("partitions stay offline")

	s.followSteps("Replace or restart it", phrases{
		"Start another instance with `(.*?)`": s.startRun,
		"Wait until it logs `(.*?)`":          s.awaitLog,
		"Stop the old instance":               func(string) { s.stopOldestRun() },
	})
	if s.hasLeader() {
		s.expectAllRecords("an election during the replacement")
	}
	s.awaitOutput("zkcontroller doctor --confirm 0", "... end offset 100 on broker 2 ... replicas-missing ...")
	election := regexp.MustCompile("`(zkcontroller elect .*?)HOST:PORT`").FindStringSubmatch(Section(s.T, "docs/lost-disks.md", "A partition is held"))
	if election == nil {
		s.Fatal("the page has no command that elects the replica with the records")
	}
	s.succeed(election[1] + s.brokers[1].Addr())
	s.expectAllRecords("the replacement")
	s.returnToKafka()
}

func (s *site) returnToKafka() {
	s.followSteps("Return to Kafka's controller", phrases{
		"`(.*?)` must not report `replicas-missing`": func(command string) { s.awaitOutput(command+" --confirm 0", "... 0 errors, ...") },
		"Send SIGTERM .* to the active instance":     func(string) { s.stopOldestRun() },
	})
	s.expectAllRecords("the return to Kafka's controller")
}

// saveLastCopy follows doctor after an empty broker has become the leader, and has taken new records.
func (s *site) saveLastCopy() {
	s.commit(written)
	s.emptyLastInSync()
	s.produce(3)
	s.awaitOutput("zkcontroller doctor --confirm 0", "... log-behind-consumers ...")

	step := s.firstStep("zkcontroller doctor")[0]
	saved := s.TempDir()
	for _, check := range step.First {
		if check.Kind == report.SaveFolders && slices.Contains(check.Partitions, "orders-0") {
			s.must(os.CopyFS(saved, os.DirFS(s.folder(check.Brokers[0]))))
		}
	}
	if step.First == nil || len(step.Actions) != 1 || step.Actions[0].Kind != report.StartBroker {
		s.Fatalf("the first step should save the folder and start its broker, but is: %s", step.Do)
	}
	s.startBrokers(step.Actions[0].Brokers...)
	s.succeed("zkcontroller wait")
	if n := s.recordsIn(saved); n != written {
		s.Fatalf("%d of %d records are saved", n, written)
	}
	s.Logf("the copy has all %d records, and broker 2 has %d, after: %s", written, s.recordsIn(s.folder(2)), step.Do)
}

// emptyLastInSync stops broker 2, and restarts the other replica without its disk.
func (s *site) emptyLastInSync() {
	s.brokers[2].Stop()
	s.awaitOutput(showState, `..."isr":[3]...`)
	s.brokers[emptyBroker].Stop()
	s.awaitOutput(showState, `..."leader":-1...`)
	s.must(os.RemoveAll(s.brokers[emptyBroker].LogDir()))
	s.startBrokers(emptyBroker)
}

func (s *site) hasLeader() bool {
	state, _ := s.run(showState)
	return strings.Contains(state, `"leader":2`) || strings.Contains(state, `"leader":3`)
}

func (s *site) followUntilLed(doctor string) {
	testenv.Eventually(s, "doctor's steps give orders-0 a leader", func() bool {
		if s.hasLeader() {
			return true
		}
		for _, remedy := range s.firstStep(doctor) {
			out, code := s.run(remedy.Run)
			s.Logf("%s\n$ %s\n%s", remedy.Do, remedy.Run, out)
			if code != 0 { // the guide says to run doctor again
				break
			}
		}
		return false
	})
}

// firstStep returns the first case of doctor's report that is true, with its further commands.
func (s *site) firstStep(doctor string) []report.Remedy {
	out, _ := s.run(doctor + " -o json 2>/dev/null")
	var r struct {
		Findings []report.Finding
		Plan     []struct{ Index int }
	}
	s.must(json.Unmarshal([]byte(out), &r))
	for _, step := range r.Plan {
		f := r.Findings[step.Index]
		for i, remedy := range f.Remedy {
			if remedy.Course == nil || slices.ContainsFunc(remedy.When, isFalse) {
				continue
			}
			end := i + 1
			for end < len(f.Remedy) && f.Remedy[end].Course == nil {
				end++
			}
			return f.Remedy[i:end]
		}
	}
	s.Fatalf("no case is true:\n%s", out)
	return nil
}

func isFalse(c report.Condition) bool {
	lost := slices.Equal(c.Brokers, []kafka.BrokerID{emptyBroker})
	switch c.Fact {
	case report.DisksKept:
		return lost
	case report.DisksLost:
		return !lost
	case report.Stopped, report.NotRestored, report.Otherwise:
		return false
	}
	return true
}
