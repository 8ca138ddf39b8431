package remedies

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestClientsDoNotNoticeAnEditedLeader(t *testing.T) {
	for _, leader := range (ids{12, kafka.NoLeader, 99}) {
		onScene(t, kafka.V3_9IV0, "ab", func(s scene) {
			s.editState(func(l *kafka.Leadership) { l.Leader = leader })
			if text := s.says("doctor --probe", 1, `views-differ`); strings.Contains(text, "can neither") {
				s.t.Errorf("leader %d: %s", leader, text)
			}
		})
	}
}

// A broker without a replica is not asked about the partition, so it refuses nothing. It must not become the ISR.
func TestEditedLeaderWithoutAReplicaDoesNotServe(t *testing.T) {
	onScene(t, kafka.V3_9IV0, "ab", func(s scene) {
		s.produceAll()
		s.editState(func(l *kafka.Leadership) { l.Leader = 13 })
		s.says("doctor --probe --all", 1, `Broker 13 does not act as the leader, so have a new controller elect one from the ISR`)
		s.flags, s.coverage = []string{"--probe"}, &coverage{ran: map[string]bool{}}
		s.cure(s.diagnose())
		s.checkRecords("after the remedies")
	})
}
