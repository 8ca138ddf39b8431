package explain

import (
	"cmp"
	"fmt"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// RefusedElection reports an entry of /admin/preferred_replica_election that has failed. With suggest, it looks for a
// topic of a similar name, which costs a pass over all topics.
func (x *Explainer) RefusedElection(r events.ElectionResult, suggest bool) {
	tp := r.Partition
	reason, remedy := cmp.Or(r.Message, r.Error.String()), "ask again when the partition's first replica is in sync"
	switch p := x.state.Partition(tp); {
	case x.state.Topic(tp.Topic) == nil:
		reason, remedy = "there is no such topic", "ask again with the right name"
		if suggest {
			remedy += x.SuggestTopic(tp.Topic)
		}
	case p == nil:
		reason, remedy = "there is no such partition", "ask again with the right number"
	case x.state.Queued(tp.Topic):
		remedy = "leave the topic out of the next request"
	case !p.HasLeadership:
		remedy = "ask again when the partition has a leader"
	}
	fields := problem.Fields(tp)
	fields["error"] = r.Error.String()
	x.problems.Report(problem.Warning("preferred leader election asked for by znode failed", fields), problem.Problem{
		Subject: "preferred election of " + tp.String(), Outcome: problem.Refused,
		Reason: reason, Remedy: "the znode is removed; " + remedy,
		Path: zkpaths.PreferredElection, Topic: tp.Topic, Partitions: []int32{tp.Partition},
	})
}

// NeedlessElections says why a request for preferred elections changes nothing, provided that none was refused.
func (x *Explainer) NeedlessElections(tps []kafka.TopicPartition) string {
	if len(tps) == 0 {
		return "the request lists no partitions"
	}
	if p := x.state.Partition(tps[0]); p != nil && len(tps) == 1 {
		return fmt.Sprintf("broker %d, the preferred replica, already leads %s", p.Leader, tps[0])
	}
	return "the preferred replicas already lead " + humanize.List(tps)
}
