package replay_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/dashboard/replay"
)

var stepNumbers = regexp.MustCompile(`steps? (\d+(?: and \d+)?) of the reassignment`)

// numbersOf returns the numbers that the steps have, with "+" between those of one step.
func numbersOf(r *replay.Replay) string {
	var numbers []string
	for _, s := range r.Steps {
		if found := stepNumbers.FindStringSubmatch(s.Method.Note); found != nil {
			numbers = append(numbers, strings.ReplaceAll(found[1], " and ", "+"))
		}
	}
	return strings.Join(numbers, " ")
}

func TestReassignmentShowsKafkasTwelveNumbers(t *testing.T) {
	const whole = "1 2 3 2 4 5 6+7 7 8 9 9 9 8+12 10 9 11"
	for name, tc := range map[string]struct{ profile, before, replicas, want string }{
		"the leader moves":          {"0.10", "wait 1s", "1,3", whole},
		"the leader stays":          {"2.3", "wait 1s", "2,1", whole},
		"only the order changes":    {"0.10", "wait 1s", "3,2", "6+7 7 10 11"},
		"the new replica is stuck":  {"0.10", "pause broker=1", "2,1", "1 2 3 2 4"},
		"Kafka 2.4 has other steps": {"2.4", "wait 1s", "1,3", ""},
	} {
		t.Run(name, func(t *testing.T) {
			play(t, tc.profile, []string{tc.before, "wait 1s", "move partition=orders-0&replicas=" + tc.replicas, "wait 1s"}, func(p *player) {
				if r := p.latest(nil); numbersOf(r) != tc.want {
					p.Errorf("the numbers are %q, want %q:\n%s", numbersOf(r), tc.want, transcript(r.Steps))
				}
			})
		})
	}
}

func TestStepsHaveTheNamesOfTheirRelease(t *testing.T) {
	for profile, want := range map[string]string{
		"0.10": "PartitionsReassignedListener calls initiateReassignReplicasForTopicPartition",
		"2.3":  "KafkaController.processZkPartitionReassignment ",
	} {
		play(t, profile, []string{"move partition=orders-0&replicas=1,3", "wait 1s"}, func(p *player) {
			if m := p.latest(nil).Steps[0].Method; m.Kafka+" "+m.Note != want {
				p.Errorf("with the profile %s, the first step has %+v", profile, m)
			}
		})
	}
}

// Before Kafka 2.4, the controller writes its note both before and after the old leader's answer.
func TestDeletionsAreNotedOnceAndThenRenewed(t *testing.T) {
	play(t, "0.10", []string{"move partition=orders-0&replicas=1,3", "wait 1s"}, func(p *player) {
		steps := transcript(p.latest(nil).Steps)
		if strings.Count(steps, "notes in ZooKeeper") != 1 || strings.Count(steps, "renews its note") != 1 {
			p.Errorf("the steps are:\n%s", steps)
		}
	})
}
