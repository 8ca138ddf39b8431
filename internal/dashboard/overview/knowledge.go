package overview

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/inspect/inforce"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/setting"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Knowledge is what a dashboard knows about the brokers' settings besides their znodes. A running broker reads such
// a znode only after a notification, so its value need not be in force.
type Knowledge struct {
	Statics Statics
	Applied Applied
	// Unnotified has the settings znodes whose last write no notification has followed.
	Unnotified map[string]SilentWrite
}

// Applied has the min.insync.replicas in force on the brokers of this process, by topic.
type Applied map[kafka.BrokerID]map[string]int

// Correction returns what inforce.Settings needs to go by the value in force.
func (k *Knowledge) Correction(c *zkmeta.Cluster) inforce.Correction {
	return func(t *zkmeta.Topic, leader kafka.BrokerID, stored int) int {
		if applied, ok := k.Applied[leader][t.Name]; ok {
			return applied
		}
		if k.unnotified(c, t, leader) != "" {
			return 0
		}
		return stored
	}
}

// unnotified returns a znode that decides on a topic's minimum ISR and that a leader may not have read, or "".
func (k *Knowledge) unnotified(c *zkmeta.Cluster, t *zkmeta.Topic, leader kafka.BrokerID) string {
	if len(k.Unnotified) == 0 || c.Broker(leader) == nil {
		return ""
	}
	paths := []string{zkpaths.TopicConfigPath(t.Name)}
	switch (inforce.Settings{Cluster: c}).OfTopic(t, leader, setting.MinISRKey).From {
	case setting.Topic:
	case setting.Broker:
		paths = append(paths, zkpaths.BrokerConfigPath(leader))
	default:
		paths = append(paths, zkpaths.BrokerConfigPath(leader), zkpaths.ConfigBrokers+"/"+zkpaths.DefaultEntity)
	}
	for _, path := range paths {
		if slices.Contains(k.Unnotified[path].missedBy, leader) {
			return path
		}
	}
	return ""
}

// Unnotified is a settings znode whose minimum ISR is not in force on some partitions, or is not known to be.
type Unnotified struct {
	Znode      string `json:"znode"`
	Partitions int    `json:"partitions"`
	Stored     int    `json:"stored"`   // what the znodes give; 0 if unknown
	InForce    int    `json:"in_force"` // 0 if unknown
}

// UnnotifiedOf returns those of a topic, or only of its partitions with the given numbers.
func (s *Summary) UnnotifiedOf(c *zkmeta.Cluster, t *zkmeta.Topic, numbers ...int32) (all []Unnotified) {
	if len(s.known.Unnotified) == 0 || t.Deleting {
		return nil
	}
	for i := range t.Partitions {
		p := &t.Partitions[i]
		if len(numbers) > 0 && !slices.Contains(numbers, p.Partition) {
			continue
		}
		znode := s.known.unnotified(c, t, p.Leader())
		if znode == "" {
			continue
		}
		stored := s.settings(c, p.Leader()).OfTopic(t, p.Leader(), setting.MinISRKey).Number()
		if inForce := s.minISR(c, t, p); inForce == 0 || inForce != stored {
			all = append(all, Unnotified{znode, 1, stored, inForce})
		}
	}
	return addUp(all)
}

// addUp joins the entries that differ only in their number of partitions.
func addUp(all []Unnotified) (sums []Unnotified) {
	index := map[Unnotified]int{}
	for _, u := range all {
		key := Unnotified{Znode: u.Znode, Stored: u.Stored, InForce: u.InForce}
		if i, ok := index[key]; ok {
			sums[i].Partitions += u.Partitions
		} else {
			index[key], sums = len(sums), append(sums, u)
		}
	}
	return sums
}

// unknownMinISRs counts the partitions whose minimum ISR is unknown for lack of a notification.
func (s *Summary) unknownMinISRs() (n int) {
	for _, u := range s.Unnotified {
		if u.InForce == 0 {
			n += u.Partitions
		}
	}
	return n
}
