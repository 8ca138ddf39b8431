package pending

import (
	"encoding/json"
	"errors"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// DeletionNotes has a znode for each topic of which brokers have yet to delete replicas that a reassignment removed.
// It exists only while there is one. Below /admin, Kafka's security migration tool sets its ACL too.
const DeletionNotes = zkpaths.Admin + "/zkcontroller_delete_replicas"

func pathOf(topic string) string { return DeletionNotes + "/" + topic }

// storedNote is the payload of a note (spec/controller.md §7.9). Version 1 has neither Zxid nor Leaders.
type storedNote struct {
	Version int                                `json:"version"`
	Czxid   int64                              `json:"topic_czxid"`
	TopicID string                             `json:"topic_id,omitempty"`
	Zxid    int64                              `json:"zxid"`
	Leaders map[int32]kafka.BrokerID           `json:"leaders"`       // by partition
	Epochs  map[kafka.BrokerID]map[int32]int32 `json:"leader_epochs"` // by broker and partition
}

func (n *note) encode() []byte {
	s := storedNote{Version: 2, Czxid: n.czxid, Zxid: n.zxid, Leaders: map[int32]kafka.BrokerID{}, Epochs: map[kafka.BrokerID]map[int32]int32{}}
	if !n.id.IsZero() {
		s.TopicID = n.id.String()
	}
	for r, then := range n.replicas {
		if s.Epochs[r.Broker] == nil {
			s.Epochs[r.Broker] = map[int32]int32{}
		}
		s.Epochs[r.Broker][r.Partition], s.Leaders[r.Partition] = then.leaderEpoch, then.leader
	}
	data, _ := json.Marshal(s) // its types cannot fail
	return data
}

// decode fills an empty note from its znode.
func (n *note) decode(topic string, node zkpaths.Node) (err error) {
	// Version 1 was rewritten when replicas were added or deleted, so only its creation precedes all of them.
	s := storedNote{Zxid: node.Stat.Czxid}
	if err := json.Unmarshal(node.Data, &s); err != nil {
		return err
	}
	if s.Version != 1 && s.Version != 2 {
		return errors.New("its version is neither 1 nor 2")
	}
	if s.TopicID != "" {
		if n.id, err = kafka.ParseTopicID(s.TopicID); err != nil {
			return err
		}
	}
	n.czxid, n.zxid = s.Czxid, s.Zxid
	for id, epochs := range s.Epochs {
		for partition, epoch := range epochs {
			if epoch < 0 { // brokers would not compare it, and -2 also deletes tiered data
				return errors.New("it has a negative leader epoch")
			}
			leader, known := s.Leaders[partition]
			if !known {
				leader = kafka.NoLeader
			}
			n.replicas[kafka.PartitionReplica{TopicPartition: kafka.TopicPartition{Topic: topic, Partition: partition}, Broker: id}] = leadership{leader, epoch}
		}
	}
	return nil
}

// isFor reports whether the note was written for this topic, and not for an earlier one of its name or a copy of its
// znode. A topic may have got its id later.
func (n *note) isFor(czxid int64, id kafka.TopicID) bool {
	return n.czxid == czxid && (n.id.IsZero() || n.id == id)
}
