package problem

import "github.com/zkcontroller/zkcontroller/zkpaths"

const (
	brokerRemedy = "correct it with set, or restart the broker, which counts as absent until then; remove the node if no broker owns it"
	topicRemedy  = `set the node to the topic's assignment, such as {"version":1,"partitions":{"0":[1,2]}}, and keep any other fields that it had; ` +
		`until then the topic is left as it is; delete the node if the topic is not wanted`
	stateRemedy = `the partition is left alone until the node holds its leadership again, in the form ` +
		`{"version":1,"leader":1,"leader_epoch":5,"controller_epoch":3,"isr":[1,2]}; leader -1 asks for an election; ` +
		`if the partition stays stuck, ` + SafeFailover
)

// ElectController is the step of every remedy that needs a new controller. Under run, a broker could win the election
// that follows the deletion of /controller, and a broker has no guard against lost disks.
const ElectController = "elect a new controller (under run, start another instance with --take-over; otherwise delete /controller)"

// SafeFailover has a new controller do the work that this one has left undone. The order matters, because a new
// controller may elect a replica that lacks the last leader's acks=1 records.
const SafeFailover = "start its stopped brokers, the last leader first, and only then " + ElectController

// The remedies for a read or write of a partition's state that an ACL has denied. The controller repeats neither.
const (
	DeniedStateRemedy = grantState + "; if the partition stays stuck, " + SafeFailover
	// DeniedRemovalRemedy is for a replica that a reassignment drops all the same, so that no controller will delete it.
	DeniedRemovalRemedy = grantState + "; the broker keeps the partition's folder, which doctor --probe reports as stray-replica"

	grantState = "give this process the right to read and write the znode that the error names"
)

// ownRemedy returns the remedy under this controller, which reads a corrected znode again. Kafka's does not, so the
// decoders, which also serve the tools, cannot give this advice.
func ownRemedy(bad *zkpaths.PayloadError) string {
	if _, ok := zkpaths.ParseBrokerPath(bad.Path); ok {
		return brokerRemedy
	}
	if _, ok := zkpaths.ParseTopicPath(bad.Path); ok {
		return topicRemedy
	}
	if _, ok := zkpaths.ParsePartitionStatePath(bad.Path); ok {
		return stateRemedy
	}
	return bad.Remedy
}

// EmptyISRRemedy is for a partition whose ISR an earlier controller has emptied.
const EmptyISRRemedy = "start the partition's brokers on their disks, then run zkcontroller elect unclean for it, which compares their logs; " +
	"Kafka's own unclean election may choose an empty replica"
