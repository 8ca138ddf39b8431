package controller_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// failedTopics returns the topics of the failed state changes that were logged at a level.
func (s *scripted) failedTopics(level logrus.Level) (topics []string) {
	for _, note := range s.Notes {
		if line, _ := note.(sim.Logged); line.Message == "state change failed" && line.Level == level {
			topics = append(topics, fmt.Sprint(line.Fields["topic"]))
		}
	}
	return topics
}

// remedyOf returns the remedy of the first line whose message has the text.
func (s *scripted) remedyOf(text string) string {
	for _, note := range s.Notes {
		if line, _ := note.(sim.Logged); strings.Contains(line.Message, text) {
			return fmt.Sprint(line.Fields["remedy"])
		}
	}
	return ""
}

func TestElectionThatOnlyTheGuardPreventsIsNoError(t *testing.T) {
	s := newScripted(t)
	s.emptyLastMember(3, 2)
	if got := s.failedTopics(logrus.ErrorLevel); got != nil {
		t.Errorf("errors are logged for %v", got)
	}
	if !slices.Contains(s.failedTopics(logrus.DebugLevel), gone0.Topic) {
		t.Error("the failure is not logged at level debug")
	}
}

func TestElectionThatWouldFailWithoutTheGuardIsAnError(t *testing.T) {
	s := newScripted(t)
	s.killInTurn(3, 2, 1)
	s.disks.lostGone[2] = true // broker 2 is outside the ISR
	s.Notes = nil
	s.startInTurn(2)
	if !slices.Contains(s.failedTopics(logrus.ErrorLevel), gone0.Topic) {
		t.Error("no error is logged")
	}
}

func TestElectionsThatTheGuardPreventsHideNoError(t *testing.T) {
	s := newScripted(t)
	s.killInTurn(3)
	s.disks.slow[2] = true
	s.startInTurn(2)
	for i := range logging.MaxRepeats + 1 {
		s.createTopic(fmt.Sprint("unverified", i), 2)
	}
	s.createTopic("without-a-broker", 3)
	s.Notes = nil
	s.startInTurn(4) // one event tries all these elections again
	if got := slices.Compact(s.failedTopics(logrus.ErrorLevel)); !slices.Equal(got, []string{"without-a-broker"}) {
		t.Errorf("errors are logged for %v", got)
	}
}

func TestWarningOfASilentRegistrationLeavesTheGuardOn(t *testing.T) {
	s := newScripted(t)
	s.disks.slow[2] = true
	s.startInTurn(2)
	s.Advance(disksPatience)
	s.must(s.Stabilize())
	remedy := s.remedyOf("does not list its replicas")
	if !strings.Contains(remedy, "persistent znode") || strings.Contains(remedy, "--guard-lost-disks") {
		t.Errorf("the remedy is %q", remedy)
	}
}

// The empty replica has left the ISR, so turning the guard off is not enough.
func TestWarningOfAnAbsentISRNamesBothStepsOut(t *testing.T) {
	s := newScripted(t)
	s.replaceController()
	s.Kill(2)
	s.Kill(3)
	s.disks.lostGone[1] = true
	s.startInTurn(1)
	if remedy := s.remedyOf("partitions stay offline"); !strings.Contains(remedy, "--guard-lost-disks=false, then run zkcontroller elect unclean --first") {
		t.Errorf("the remedy is %q", remedy)
	}
}

// lineWith returns the first line with a field that has the text.
func (s simulated) lineWith(field, text string) (sim.Logged, bool) {
	for _, note := range s.Notes {
		if line, ok := note.(sim.Logged); ok && strings.Contains(fmt.Sprint(line.Fields[field]), text) {
			return line, true
		}
	}
	return sim.Logged{}, false
}

func TestDeletionDoesNotBlameABrokerThatHasYetToListItsFolders(t *testing.T) {
	s := newScripted(t)
	s.killInTurn(3)
	s.create(zkpaths.DeleteTopicPath("gone"), nil)
	s.must(s.Stabilize())
	s.disks.slow[3] = true
	s.startInTurn(3)
	if line, blamed := s.lineWith("reason", "has not deleted its replicas"); blamed {
		t.Errorf("the log has %+v", line)
	}
	s.describeDisksLate(3)
	if !s.deleted() {
		t.Error("the topic is not deleted")
	}
}

func TestEmptyStartNamesItsPartitions(t *testing.T) {
	s := newScripted(t)
	s.emptyLastMember(2, 3)
	s.describeDisksLate(2, 3)
	if line, _ := s.lineWith("partitions", "gone-0"); !strings.HasPrefix(line.Message, "partitions start empty") {
		t.Errorf("the line that names the partition is %+v", line)
	}
}

func TestReassignmentOffALeaderWithoutASessionAdvisesItsRestart(t *testing.T) {
	s := newScripted(t)
	s.killInTurn(1)
	s.reassignGone(2, 3)
	if remedy := s.remedyOf("may keep a replica"); !strings.Contains(remedy, "restart it now") || !strings.Contains(remedy, "being lost") {
		t.Errorf("the remedy is %q", remedy)
	}
}

// A broker could win the election that follows the deletion of /controller. The state change log has remedies too.
func TestRemediesOfTheGuardedControllerHandTheRoleToAnotherRun(t *testing.T) {
	state := zkpaths.PartitionStatePath(gone0)
	for remedy, damage := range map[string]func(simulated){
		"the partition is left alone": func(s simulated) {
			s.ZK.Write(s.Admin, zkserver.Op{Kind: zkserver.OpSet, Path: state, Data: []byte("{"), Version: zkserver.AnyVersion})
		},
		"the right to read and write": func(s simulated) {
			s.Active().Store.Inject(sim.Fault{Op: "set", Path: state, Code: zkpaths.NoAuth, Times: -1})
		},
	} {
		s := newGuarded(t).simulated
		damage(s)
		s.Kill(1)
		s.must(s.Stabilize())
		line, _ := s.lineWith("remedy", remedy)
		if said := fmt.Sprint(line); !strings.Contains(said, "under run, start another instance with --take-over; otherwise delete /controller") {
			t.Errorf("the line with the remedy %q is %s", remedy, said)
		}
	}
}
