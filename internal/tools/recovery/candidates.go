package recovery

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/logscan"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Candidate is the evidence about a replica in question. What is unknown is left out.
type Candidate struct {
	Topic         string          `json:"topic"`
	Partition     int32           `json:"partition"`
	Broker        kafka.BrokerID  `json:"broker"`
	TopicID       string          `json:"topic_id,omitempty"`
	Start         int64           `json:"start"`
	End           int64           `json:"end"`
	HighWatermark *int64          `json:"high_watermark,omitempty"`
	LastEpochs    []logscan.Epoch `json:"last_epochs,omitempty"`
	LastRecord    string          `json:"last_record,omitempty"` // by the producer's clock
	Modified      string          `json:"modified,omitempty"`    // by the broker's
	Checksum      string          `json:"checksum,omitempty"`    // of the last batch

	BackupTopicID  string           `json:"backup_topic_id,omitempty"`
	BackupReplicas []kafka.BrokerID `json:"backup_replicas,omitempty"`
	BackupIsNewer  bool             `json:"backup_is_newer,omitempty"`
}

// CandidateColumns are the headings of Candidate.Row.
var CandidateColumns = []string{"PARTITION", "BROKER", "START", "END", "HIGH WATERMARK", "LAST EPOCHS", "LAST RECORD", "CHECKSUM", "TOPIC ID"}

// Row has "-" for what is unknown.
func (c Candidate) Row() []string {
	committed := ""
	if c.HighWatermark != nil {
		committed = fmt.Sprint(*c.HighWatermark)
	}
	epochs := strings.Join(slicesx.Map(c.LastEpochs, func(e logscan.Epoch) string { return fmt.Sprintf("%d from %d", e.Epoch, e.Start) }), ", ")
	row := []string{kafka.TopicPartition{Topic: c.Topic, Partition: c.Partition}.String(), humanize.Number(c.Broker), fmt.Sprint(c.Start), fmt.Sprint(c.End),
		committed, epochs, c.LastRecord, c.Checksum, c.TopicID}
	return slicesx.Map(row, func(cell string) string { return cmp.Or(cell, "-") })
}

func candidates(replicas []replica, b *Backup) []Candidate {
	return slicesx.Map(replicas, func(r replica) Candidate {
		c := Candidate{Topic: r.Topic, Partition: r.Partition, Broker: r.broker, TopicID: r.TopicID, Start: r.Start, End: r.End,
			LastEpochs: r.Epochs[max(0, len(r.Epochs)-2):], BackupTopicID: b.topicID(r.Topic), BackupReplicas: b.replicas(r.TopicPartition()), BackupIsNewer: b.isNewerThan(r)}
		if !r.isOfOldScan() && !r.Unlisted {
			c.HighWatermark = &r.HighWatermark
		}
		if r.lastWrite() > 0 {
			c.LastRecord = formatTime(r.lastWrite())
		}
		if r.Modified > 0 {
			c.Modified = formatTime(r.Modified)
		}
		if n := len(r.LastBatches); n > 0 {
			c.Checksum = fmt.Sprintf("%08x", r.LastBatches[n-1].Checksum)
		}
		return c
	})
}
