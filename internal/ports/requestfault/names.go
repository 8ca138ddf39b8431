package requestfault

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/spelling"
)

// Requests that take no fault.
var (
	handshakes     = []kmsg.Key{kmsg.ApiVersions, kmsg.SASLHandshake, kmsg.SASLAuthenticate}
	control        = []kmsg.Key{kmsg.LeaderAndISR, kmsg.UpdateMetadata, kmsg.StopReplica}
	betweenBrokers = []kmsg.Key{kmsg.ControlledShutdown, kmsg.AlterPartition, kmsg.AllocateProducerIDs, kmsg.Envelope}
)

// These list the requests whose faults can be limited to a topic, partitions, a group or a transactional id.
var (
	byTopic = slices.Concat(byPartition, []kmsg.Key{
		kmsg.CreateTopics, kmsg.DeleteTopics, kmsg.CreatePartitions, kmsg.DescribeConfigs, kmsg.AlterConfigs, kmsg.IncrementalAlterConfigs,
	})
	byPartition = []kmsg.Key{
		kmsg.Produce, kmsg.Fetch, kmsg.ListOffsets, kmsg.Metadata, kmsg.OffsetForLeaderEpoch, kmsg.DeleteRecords, kmsg.DescribeProducers,
		kmsg.OffsetCommit, kmsg.OffsetFetch, kmsg.OffsetDelete, kmsg.AddPartitionsToTxn, kmsg.TxnOffsetCommit,
		kmsg.ElectLeaders, kmsg.AlterPartitionAssignments,
	}
	byGroup = []kmsg.Key{
		kmsg.FindCoordinator, kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat, kmsg.LeaveGroup, kmsg.OffsetCommit, kmsg.OffsetFetch, kmsg.OffsetDelete,
		kmsg.DescribeGroups, kmsg.DeleteGroups, kmsg.AddOffsetsToTxn, kmsg.TxnOffsetCommit, kmsg.ConsumerGroupHeartbeat, kmsg.ConsumerGroupDescribe,
	}
	byTransactionalID = []kmsg.Key{
		kmsg.FindCoordinator, kmsg.InitProducerID, kmsg.Produce, kmsg.AddPartitionsToTxn, kmsg.AddOffsetsToTxn, kmsg.TxnOffsetCommit, kmsg.EndTxn,
		kmsg.DescribeTransactions,
	}
)

// allAPIs is the API of a fault on every kind of request, and allKeys its key.
const (
	allAPIs          = "all"
	allKeys kmsg.Key = -1
)

// kafkaSpelling turns kmsg's names of requests into Kafka's.
var kafkaSpelling = strings.NewReplacer("ID", "Id", "ISR", "Isr", "ACL", "Acl", "SASL", "Sasl", "SCRAM", "Scram", "PartitionAssignments", "PartitionReassignments")

// APIName returns Kafka's name of a request.
func APIName(key kmsg.Key) string {
	if key == allKeys {
		return allAPIs
	}
	return kafkaSpelling.Replace(key.Name())
}

// parseAPI accepts Kafka's and kmsg's names, in any case and with or without underscores.
func parseAPI(name string) (kmsg.Key, error) {
	if spelling.Letters(name) == allAPIs {
		return allKeys, nil
	}
	var names []string
	for key := range kmsg.Key(kmsg.MaxKey + 1) {
		if key.Request() == nil {
			continue
		}
		known := APIName(key)
		switch letters := spelling.Letters(name); {
		case letters != spelling.Letters(known) && letters != spelling.Letters(key.Name()):
			names = append(names, known)
		case slices.Contains(handshakes, key):
			return 0, fmt.Errorf("%s sets up a connection and takes no fault; the fault refuse keeps clients from connecting", known)
		case slices.Contains(control, key):
			return 0, fmt.Errorf("%s comes from the controller, not from clients; use the fault answer or hang", known)
		case slices.Contains(betweenBrokers, key):
			return 0, fmt.Errorf("%s comes from brokers, not from clients; the fault cut separates a broker from the controller", known)
		default:
			return key, nil
		}
	}
	return 0, fmt.Errorf("unknown api %q; %s", name, suggest(name, names, "give the name of a request, such as Produce, Fetch, OffsetCommit or EndTxn"))
}

// suggest asks whether the known name closest to typed was meant, or returns otherwise if none is close.
func suggest(typed string, known []string, otherwise string) string {
	const shortestPart = 4
	typed = strings.ToLower(typed)
	best, least := "", spelling.MaxEdits+2
	for _, name := range known {
		lower := strings.ToLower(name)
		d := spelling.Distance(typed, lower)
		related := min(len(typed), len(lower)) >= shortestPart && (strings.Contains(lower, typed) || strings.Contains(typed, lower))
		if d < least && (d <= spelling.MaxEdits || related) {
			best, least = name, d
		}
	}
	if best == "" {
		return otherwise
	}
	return "did you mean " + best + "?"
}
