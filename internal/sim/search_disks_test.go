package sim

import (
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/diskcheck"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// searchDisks stands in for package dedicated when the guard asks what brokers have on their disks. A broker answers
// as soon as the controller can reach it.
type searchDisks struct {
	world     *searchWorld
	questions perBroker[*diskQuestion]
}

type diskQuestion struct {
	brokerEpoch int64
	kind        diskcheck.DiskQuestion
	late        events.Event
	isLate      bool // the controller does not wait for the answer, so late is queued with it
	answered    bool
	lacks       bool // the answer
}

func (s *searchDisks) AskDisks(b kafka.Broker, kind diskcheck.DiskQuestion, late events.Event) {
	s.questions[b.ID] = &diskQuestion{brokerEpoch: b.Epoch, kind: kind, late: late, isLate: kind == diskcheck.WhichLackRecords}
}

func (s *searchDisks) AwaitDisks(ids []kafka.BrokerID) {
	for _, id := range ids {
		s.answer(id)
	}
}

func (s *searchDisks) DiskAnswer(id kafka.BrokerID, about []kafka.TopicPartition) (diskcheck.DiskAnswer, bool) {
	q := s.questions[id]
	if !q.answered {
		q.isLate = true
		return diskcheck.DiskAnswer{}, false
	}
	s.questions[id] = nil
	answer := diskcheck.DiskAnswer{Broker: id}
	if q.lacks {
		answer.Lacking = about
	}
	return answer, true
}

// answer lets a broker answer its open question, and reports whether it could.
func (s *searchDisks) answer(id kafka.BrokerID) bool {
	w, q := s.world, s.questions[id]
	if q == nil || q.answered || !w.reachable(id) || w.Brokers[id].Epoch != q.brokerEpoch {
		return false
	}
	q.answered = true
	switch q.kind {
	case diskcheck.WhichLackFolders:
		q.lacks = !w.machines[id].hasFolder
	case diskcheck.WhichLackRecords:
		q.lacks = !w.records.anyOn(id)
	}
	if q.isLate {
		w.candidate().Put(q.late)
	}
	return true
}

func (s *searchDisks) dropQuestions() { clear(s.questions[:]) }
