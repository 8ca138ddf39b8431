package overview

import (
	"strconv"

	"github.com/zkcontroller/zkcontroller/internal/inspect/inforce"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/health"
	"github.com/zkcontroller/zkcontroller/internal/rules/setting"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Static is what ZooKeeper does not say about a broker. Zero fields are unknown.
type Static struct {
	MinISR  int // min.insync.replicas without dynamic settings
	Release kafka.ProtocolVersion
}

// Statics returns what the dashboard's process knows about a broker. It may be nil.
type Statics func(kafka.BrokerID) Static

func (known Statics) of(id kafka.BrokerID) Static {
	if known == nil {
		return Static{}
	}
	return known(id)
}

// CommonFile returns the keys that are known to be the same in the files of all registered brokers.
func (known Statics) CommonFile(c *zkmeta.Cluster) map[string]string {
	var common Static
	for i, b := range c.Brokers {
		if i == 0 {
			common = known.of(b.ID)
		} else if known.of(b.ID).MinISR != common.MinISR {
			return nil
		}
	}
	return common.file()
}

func (s Static) file() map[string]string {
	if s.MinISR == 0 {
		return nil
	}
	return map[string]string{setting.MinISRKey: strconv.Itoa(s.MinISR)}
}

// learn asks about each registered broker once.
func (s *Summary) learn(c *zkmeta.Cluster, known *Knowledge) {
	if known != nil {
		s.known = *known
	}
	s.correct = s.known.Correction(c)
	s.files, s.before37 = map[kafka.BrokerID]map[string]string{}, map[kafka.BrokerID]bool{}
	for _, b := range c.Brokers {
		static := s.known.Statics.of(b.ID)
		s.files[b.ID] = static.file()
		s.before37[b.ID] = static.Release != kafka.ProtocolVersion{} && static.Release.Less(kafka.ProtocolVersion{Major: 3, Minor: 7})
	}
}

// settings returns what is known about the settings of a broker.
func (s *Summary) settings(c *zkmeta.Cluster, id kafka.BrokerID) inforce.Settings {
	return inforce.Settings{Cluster: c, File: s.files[id], Correct: s.correct}
}

// minISR returns the min.insync.replicas that a partition's leader applies, or 0 if it is unknown.
func (s *Summary) minISR(c *zkmeta.Cluster, t *zkmeta.Topic, p *zkmeta.Partition) int {
	return s.settings(c, p.Leader()).MinISR(t, p.Leader())
}

// refusesWrites reports whether a partition's leader is known to refuse writes with acks=all.
func (s *Summary) refusesWrites(c *zkmeta.Cluster, t *zkmeta.Topic, p *zkmeta.Partition, facts health.Facts) bool {
	// From Kafka 3.7, an ISR that has every replica is enough.
	if len(facts.OutOfSync) == 0 && !s.before37[p.Leader()] {
		return false
	}
	return facts.InSync < s.minISR(c, t, p)
}
