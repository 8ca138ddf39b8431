package controller_test

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// withRecreatedFolder is withEmptyISR after a controller without the guard has had broker 1 create an empty folder.
// No follower joins an ISR, so that it shows who was elected.
func withRecreatedFolder(t *testing.T) *scripted {
	s := withEmptyISR(t)
	s.Lagging[1], s.Lagging[2], s.Lagging[3] = true, true, true
	s.disks.lostGone[1] = false
	s.failOver()
	return s
}

func (s *scripted) allowUncleanElections() {
	s.create(zkpaths.TopicConfigPath(gone0.Topic), zkpaths.EncodeConfig(map[string]string{"unclean.leader.election.enable": "true"}))
	s.create(zkpaths.ConfigChangePrefix+"0000000099", zkpaths.EncodeConfigChange(zkpaths.ConfigChange{EntityPath: "topics/" + gone0.Topic}))
	s.must(s.Stabilize())
}

func TestUncleanElectionFromAnEmptyISRTakesAReplicaWithRecords(t *testing.T) {
	s := withRecreatedFolder(t)
	s.allowUncleanElections()
	s.wantState("before any answer", gone0, noLeader)
	s.describeDisksLate(1, 2)
	s.wantState("after the answers of the empty replicas", gone0, noLeader)
	s.describeDisksLate(3)
	s.wantState("after all answers", gone0, 3, 3)
}

func TestTakeoverElectsNoEmptyReplicaUncleanly(t *testing.T) {
	s := withRecreatedFolder(t)
	s.allowUncleanElections()
	s.failOver()
	s.wantState("before any answer", gone0, noLeader)
	s.describeDisksLate(1, 2, 3)
	s.wantState("after all answers", gone0, 3, 3)
}

// The guard forgets a broker's answer when it stops, and no folder is missing any more.
func TestUncleanElectionWaitsForTheRecordsOfAStoppedBroker(t *testing.T) {
	s := withEmptyISR(t)
	s.Lagging[1], s.Lagging[2], s.Lagging[3] = true, true, true
	s.killInTurn(3, 1)
	s.allowUncleanElections()
	s.describeDisksLate(2)
	s.wantState("while the records are offline", gone0, noLeader)
	s.startInTurn(3)
	s.describeDisksLate(3)
	s.wantState("after their return", gone0, 3, 3)
}

// With a failed log directory, a broker cannot tell that it has no records.
func TestUncleanElectionPassesOverAReplicaThatIsBeingAdded(t *testing.T) {
	for _, mayHaveRecords := range []bool{false, true} {
		s := withEmptyISR(t)
		s.disks.hasRecords[4] = mayHaveRecords
		s.startInTurn(4)
		s.Lagging[1], s.Lagging[2], s.Lagging[4] = true, true, true
		s.reassignGone(4, 3)
		s.describeDisksLate(4)
		s.allowUncleanElections()
		s.wantState("with the new replica first", gone0, 3, 3)
	}
}

// The ISR is emptied only once a replica with records is up.
func TestUncleanElectionWaitsWhileTheLastMemberLacksItsFolder(t *testing.T) {
	s := newScripted(t)
	s.disks.hasRecords[3] = true
	s.Lagging[1], s.Lagging[2], s.Lagging[4] = true, true, true
	s.killInTurn(3)
	s.emptyLastMember(2)
	s.describeDisksLate(2)
	s.startInTurn(4)
	s.reassignGone(1, 4)
	s.allowUncleanElections()
	s.describeDisksLate(1, 2, 4)
	s.wantState("while the records are offline", gone0, noLeader, 1)
	s.startInTurn(3)
	s.describeDisksLate(3)
	s.wantState("after their return", gone0, 3, 3)
}

func TestUncleanElectionTakesAnAddedReplicaWithTheOnlyRecords(t *testing.T) {
	s := newScripted(t)
	s.startInTurn(4)
	s.Lagging[1], s.Lagging[2], s.Lagging[3], s.Lagging[4] = true, true, true, true
	s.reassignGone(1, 2, 3, 4)
	s.disks.hasRecords[4] = true
	s.emptyLastMember(2, 3, 4)
	s.describeDisksLate(2, 3, 4)
	s.allowUncleanElections()
	s.wantState("before the last member has answered", gone0, noLeader)
	s.describeDisksLate(1)
	s.wantState("after all answers", gone0, 4, 4)
}

// With tiered storage, the records may all be remote, and only some of these replicas may know of them.
func TestUncleanElectionTakesNoneOfSeveralEmptyReplicas(t *testing.T) {
	s := withRecreatedFolder(t)
	s.disks.hasRecords[3] = false
	s.allowUncleanElections()
	s.describeDisksLate(1, 2, 3)
	s.wantState("after all answers", gone0, noLeader)
}

func TestEmptyISRAsksNobodyWithoutUncleanElections(t *testing.T) {
	s := withRecreatedFolder(t)
	for _, id := range []kafka.BrokerID{1, 2, 3} {
		if _, asked := s.disks.questions[id]; asked {
			t.Errorf("broker %d is asked", id)
		}
	}
}
