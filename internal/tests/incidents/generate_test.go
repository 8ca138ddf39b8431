package incidents

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// recordedSeeds is how many generated scripts, from seed 1 on, have a recorded outcome.
const recordedSeeds = 25

// A fragment is a part of a generated script. In its steps, A, B and C stand for the three brokers in a random order.
type fragment struct{ name, steps string }

// In an incident, * is where the work that is under way begins. A is the broker that is up first or that stays up.
var incidentFragments = []fragment{
	{"power", "*; power-off; power-on; start-controller --take-over; start A; check; start B; check; start C; check"},
	{"power-brokers-first", "*; power-off; power-on; start A; check; start-controller --take-over; start C; check; start B; check"},
	{"power-empty", "*; power-off; wipe C; power-on; start-controller; start A; check; start B; start C; check"},
	{"power-brokers", "*; kill A B C; start A; check; start B C; check"},
	{"empty", "kill B; check; *; wipe B; start B; check"},
	{"election", "*; zk-election; check"},
	{"quorum", "*; zk-outage; check"},
	{"rolling", "stop B; check; *; start B; settle; stop C; check; start C; settle; stop A; check; start A"},
	{"hand-back", "*; take-over; check; settle; hand-back; check"},
}

// Work under way gets as far as chance lets it. So that the two plays can be compared, A has the moving partitions
// both before and after.
var workFragments = []struct{ name, before, steps string }{
	{"idle", "", ""},
	{"traffic", "", "traffic"},
	{"move", "topic moving B,A x8", "move moving C,A"},
	{"deletion", "topic doomed A,B B,C C,A x3", "delete doomed"},
}

var setUps = []struct {
	name  string
	apply func(*script)
}{
	{"2.4.1", func(s *script) { s.Kafka = "2.4.1" }},
	{"listeners", func(s *script) { s.Listeners = true }},
	{"chroot", func(s *script) { s.Chroot = true }},
	{"settings", func(s *script) {
		s.File = []string{"unclean.leader.election.enable=true"}
		s.Steps = "set-brokers unclean.leader.election.enable=false; "
	}},
}

// generate combines an incident, what is under way and a set-up. The first two follow from the seed by turns, so that
// few seeds cover many pairs; their numbers have no common factor.
func generate(seed int) script {
	r := rand.New(rand.NewPCG(uint64(seed), 0))
	incident, work := incidentFragments[seed%len(incidentFragments)], workFragments[seed%len(workFragments)]
	s := script{Kafka: "3.9.1", Brokers: 3}
	name := []string{fmt.Sprint("seed-", seed), incident.name, work.name}
	for _, setUp := range setUps {
		if r.IntN(3) == 0 {
			setUp.apply(&s)
			name = append(name, setUp.name)
		}
	}
	s.Name = strings.Join(name, "_")
	s.Steps += "topic orders 1,2 2,3 3,1 1,2,3 2,3,1 3,1,2; " + work.before + "; write 20; " + strings.Replace(incident.steps, "*", work.steps, 1)
	order := r.Perm(s.Brokers)
	s.Steps = strings.NewReplacer("; ", "\n", "A", fmt.Sprint(order[0]+1), "B", fmt.Sprint(order[1]+1), "C", fmt.Sprint(order[2]+1)).Replace(s.Steps)
	return s
}

func generatedScripts(first, count int) (scripts []script) {
	for i := range count {
		scripts = append(scripts, generate(first+i))
	}
	return scripts
}

func TestRecordedSeedsHaveEveryFragment(t *testing.T) {
	var used []string
	for _, s := range generatedScripts(1, recordedSeeds) {
		used = append(append(used, strings.Split(s.Name, "_")...), s.Kafka)
	}
	wanted := []string{"3.9.1"}
	for _, f := range incidentFragments {
		wanted = append(wanted, f.name)
	}
	for _, f := range workFragments {
		wanted = append(wanted, f.name)
	}
	for _, f := range setUps {
		wanted = append(wanted, f.name)
	}
	for _, name := range wanted {
		if !slices.Contains(used, name) {
			t.Errorf("no script has %s", name)
		}
	}
}
