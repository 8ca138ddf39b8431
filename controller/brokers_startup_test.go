package controller_test

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// The answer was queued behind the broker's failure. Kafka forgets offline log directories at a start too
// (spec/controller.md §7.3).
func TestStorageErrorFromBeforeARestartDoesNotCount(t *testing.T) {
	s := newScripted(t)
	s.killInTurn(3, 2, 1)
	s.handle(events.LeaderAndISRResponse{Broker: 1, Errors: map[kafka.TopicPartition]kafka.ErrorCode{gone0: kafka.KafkaStorageError}})
	s.startInTurn(1)
	s.wantState("after the start", gone0, 1, 1)
}

// Kafka brings replicas online before it resumes reassignments, which raises the leader epoch (spec/controller.md §3.3,
// §7.3). The guard keeps that order for a replica without a folder.
func TestReplicaWithoutAFolderStartsBeforeItsReassignmentResumes(t *testing.T) {
	for name, findLoss := range map[string]func(*scripted){
		"broker start": func(s *scripted) { s.Notes = nil; s.startInTurn(2) },
		"failover":     (*scripted).failOver,
	} {
		t.Run(name, func(t *testing.T) {
			s := newScripted(t)
			s.startInTurn(4)
			s.Lagging[4] = true
			s.reassignGone(2, 4)
			s.disks.lostGone[2] = true
			findLoss(s)

			var epochs []int32
			for _, note := range s.Notes {
				sent, _ := note.(sim.Sent)
				if request, ok := sent.Request.(*control.LeaderAndISRRequest); ok && sent.To == 2 {
					for _, p := range request.Partitions {
						if p.TopicPartition == gone0 {
							epochs = append(epochs, p.LeaderEpoch)
						}
					}
				}
			}
			if l, _ := s.Leadership(gone0); len(epochs) == 0 || epochs[0] != l.LeaderEpoch-1 {
				t.Errorf("broker 2 has got the leader epochs %v, want %d first", epochs, l.LeaderEpoch-1)
			}
		})
	}
}

// One event finds that the only in-sync replica has died, and that broker 2 has restarted. Kafka handles the bounced
// brokers first (spec/controller.md §7.3), so its unclean election takes broker 2, the first live replica.
func TestBouncedBrokerStartsBeforeTheDeadFail(t *testing.T) {
	s := newSimulated(t, controller.Options{UncleanElection: true})
	s.Lagging[2], s.Lagging[3] = true, true
	s.ChangeISR(s.Brokers[1], kept0, []kafka.BrokerID{1})
	s.must(s.Settle())
	s.must(s.Bounce(2))
	s.Kill(1)
	s.must(s.Settle())
	if l, _ := s.Leadership(kept0); l.Leader != 2 {
		t.Errorf("the leader is %d, want 2", l.Leader)
	}
}
