package apachetools

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/sampling"
	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// trial is a case by one way.
type trial struct {
	testCase
	stage stage
	way   string
	want  string
	topic string // stands for TOPIC
}

// outcome is what a script can see of a command.
type outcome struct {
	testenv.ToolResult
	effect string
}

// prints ignores blank lines, as $(...) does.
func (o outcome) prints() bool { return strings.TrimSpace(o.Stdout) != "" }

// difference is in the words of the table's expectations.
func difference(apache, ours outcome) string {
	var parts []string
	if apache.Code != ours.Code {
		parts = append(parts, fmt.Sprintf("exit %d, not %d", ours.Code, apache.Code))
	}
	if apache.prints() != ours.prints() {
		parts = append(parts, map[bool]string{true: "prints", false: "silent"}[ours.prints()])
	}
	if apache.effect != ours.effect {
		parts = append(parts, "other effect")
	}
	if parts == nil {
		return equal
	}
	return strings.Join(parts, "; ")
}

// Each side runs all trials on a cluster of its own.
func TestBesideApachesTools(t *testing.T) {
	testenv.Require(t, testenv.Kafka)
	trials := selectTrials()
	onEachKind(t, func(t *testing.T, onKafka bool) {
		var apache, ours []outcome
		var sides sync.WaitGroup
		sides.Go(func() {
			t.Run("apache", func(t *testing.T) { apache = runTrials(startCluster(t, onKafka), trials, apachesTools(t)) })
		})
		t.Run("ours", func(t *testing.T) { ours = runTrials(startCluster(t, onKafka), trials, runOurs) })
		sides.Wait()
		if len(apache) < len(trials) || len(ours) < len(trials) {
			return
		}
		same := 0
		for i, r := range trials {
			got := difference(apache[i], ours[i])
			title := fmt.Sprintf("%s: %s %s", r.stage, r.line, r.way)
			t.Logf("%s: %s", title, got)
			if got == equal {
				same++
			}
			if got != r.want {
				t.Errorf("%s: got %q, want %q\nApache's tool: %.500s\neffect: %s\nours: %.500s\neffect: %s",
					title, got, r.want, apache[i].Output, apache[i].effect, ours[i].Output, ours[i].effect)
			}
		}
		t.Logf("%d of %d cases are equal", same, len(trials))
	})
}

func selectTrials() (trials []trial) {
	for _, s := range stages {
		for i, c := range cases[s] {
			add := func(way, want string) {
				if want != notShared {
					trials = append(trials, trial{c, s, way, want, fmt.Sprintf("t%03d", len(trials))})
				}
			}
			if i%sampling.Every(8) == 0 {
				add(byBrokers, c.byBrokers)
			}
			if testenv.Full() {
				add(byZooKeeper, c.byZooKeeper)
			}
		}
	}
	return trials
}

// A side runs the command of a trial.
type side func(c *cluster, r trial) testenv.ToolResult

func runTrials(c *cluster, trials []trial, run side) (outcomes []outcome) {
	for _, s := range stages {
		here := slices.DeleteFunc(slices.Clone(trials), func(r trial) bool { return r.stage != s })
		c.enter(s, here)
		for _, r := range here {
			if !r.given.beforeStage {
				c.prepareFor(r)
			}
			o := outcome{ToolResult: run(c, r)}
			if s != noZooKeeper {
				c.settle()
				z := c.znodes()
				o.effect = effectOn(z, r)
				c.endReassignments(z)
			}
			outcomes = append(outcomes, o)
		}
	}
	return outcomes
}

func (c *cluster) prepareFor(r trial) {
	for i, line := range r.given.lines {
		way := byBrokers
		if r.given.lastByZnode && i == len(r.given.lines)-1 {
			way = byZooKeeper
		}
		c.prepareBy(way, line, r.topic)
	}
}

func (c *cluster) enter(s stage, trials []trial) {
	for _, r := range trials {
		if r.given.beforeStage {
			c.prepareFor(r)
		}
	}
	switch s {
	case healthy:
		for _, line := range standingTopics {
			c.prepare(line, "")
		}
	case sick: // a partition on brokers 3 and 2 is left with a live replica that is out of sync
		c.stop(2)
		c.stop(3)
		c.start(2)
		c.settle()
	case noBroker:
		c.stop(2)
		c.stop(1)
	case noZooKeeper:
		c.closeSession()
		c.zookeeper.Stop()
	}
}

// endReassignments removes what would change the next case: reassignments, and the brokers' throttles.
func (c *cluster) endReassignments(z *zkmeta.Cluster) {
	if len(c.up) == 0 {
		return
	}
	reassigning := func(t zkmeta.Topic) bool {
		return slices.ContainsFunc(t.Partitions, func(p zkmeta.Partition) bool { return len(p.Adding) > 0 })
	}
	if slices.ContainsFunc(z.Topics, reassigning) {
		c.prepare("reassign cancel --all", "")
	}
	for _, settings := range z.BrokerConfigs {
		if len(settings.Payload) > 0 {
			program.Must(c.t, append(c.words("reassign verify "+plan("1,2"), "fine"), c.address(byZooKeeper)...)...)
			return
		}
	}
}

// effectOn describes the topics that a trial may change, the pending requests and the brokers' settings.
func effectOn(z *zkmeta.Cluster, r trial) string {
	addsPartitions := strings.HasPrefix(r.line, "topics create") || strings.Contains(r.line, "--partitions")
	placedAtRandom := addsPartitions && !strings.Contains(r.line, "--replica-assignment")
	var lines []string
	for _, t := range z.Topics {
		if !strings.HasPrefix(t.Name, r.topic) && !slices.Contains(strings.Fields(r.line), t.Name) {
			continue
		}
		lines = append(lines, fmt.Sprint(t.Name, " deleting=", t.Deleting, " ", settingsOf(t.Config.Payload)))
		for _, p := range t.Partitions {
			if placedAtRandom {
				lines = append(lines, fmt.Sprint(len(p.Replicas), " replicas"))
			} else {
				lines = append(lines, fmt.Sprintf("%v+%v-%v leader %d", p.Replicas, p.Adding, p.Removing, p.Leader()))
			}
		}
	}
	for _, move := range z.Reassignments.Payload {
		if move.Partition.Topic == r.topic {
			lines = append(lines, fmt.Sprint("reassignment requested to ", move.Replicas))
		}
	}
	for _, tp := range z.Elections.Payload {
		if tp.Topic == r.topic {
			lines = append(lines, "election requested")
		}
	}
	for _, id := range slices.Sorted(maps.Keys(z.BrokerConfigs)) {
		if settings := z.BrokerConfigs[id].Payload; len(settings) > 0 {
			lines = append(lines, fmt.Sprint("broker ", id, " ", settingsOf(settings)))
		}
	}
	return strings.Join(lines, "; ")
}

// settingsOf sorts the values that are lists, since their order means nothing.
func settingsOf(settings map[string]string) map[string][]string {
	sorted := map[string][]string{}
	for key, value := range settings {
		sorted[key] = slices.Sorted(strings.SplitSeq(value, ","))
	}
	return sorted
}

func runOurs(c *cluster, r trial) testenv.ToolResult {
	args := append(c.words(r.line, r.topic), c.address(r.way)...)
	if r.unanswered() {
		args = append(args, "--timeout", "500ms")
	}
	ctx, cancel := context.WithTimeout(c.t.Context(), testenv.Patience)
	defer cancel()
	cmd := testenv.Command(ctx, program.Path, args...)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	stdout, err := cmd.Output()
	if cmd.ProcessState == nil {
		c.t.Fatal(err)
	}
	return testenv.ToolResult{Code: cmd.ProcessState.ExitCode(), Stdout: string(stdout), Output: string(stdout) + stderr.String()}
}

func (r trial) unanswered() bool {
	return r.stage == noZooKeeper || r.stage == noBroker && r.way == byBrokers
}

// classes has the tool that each of our commands stands for.
var classes = map[string]map[string]string{
	byBrokers: {
		"topics":   "org.apache.kafka.tools.TopicCommand",
		"reassign": "org.apache.kafka.tools.reassign.ReassignPartitionsCommand",
		"elect":    "org.apache.kafka.tools.LeaderElectionCommand",
	},
	byZooKeeper: {
		"topics":   "kafka.admin.TopicCommand",
		"reassign": "kafka.admin.ReassignPartitionsCommand",
		"elect":    "kafka.admin.PreferredReplicaLeaderElectionCommand",
	},
}

func apachesTools(t *testing.T) side {
	jvms := map[string]*testenv.Tools{byBrokers: testenv.StartTools(t)}
	if testenv.Full() {
		jvms[byZooKeeper] = testenv.StartToolsOf(t, "2.8.2")
	}
	return func(c *cluster, r trial) testenv.ToolResult {
		words := c.words(r.line, r.topic)
		command, action, args := words[0], words[1], append(words[2:], c.address(r.way)...)
		configFlag := "--command-config"
		switch {
		case command != "elect":
			args = append(args, "--"+action)
		case r.way == byBrokers:
			args, configFlag = append(args, "--election-type", action), "--admin.config"
		default: // this tool takes all partitions unless it gets a file
			args = slices.DeleteFunc(args, func(word string) bool { return word == "--all-topic-partitions" })
		}
		if r.unanswered() && r.way == byBrokers {
			args = append(args, configFlag, c.file("request.timeout.ms=500\ndefault.api.timeout.ms=500\n"))
		}
		return jvms[r.way].Call(t, "", classes[r.way][command], args...)
	}
}
