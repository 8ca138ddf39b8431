package failover

import (
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// A move that starts twice ends like any other, so only a count shows the needless leader epoch.

// extraStarts describes the moves that one controller has started more often than users have asked for them.
func (p *play) extraStarts() (bad []string) {
	asked := p.askedMoves()
	for move, epochs := range p.startedMoves() {
		if len(epochs) > asked[move.partition] {
			bad = append(bad, fmt.Sprintf("controller %d started moving %s at the leader epochs %v, expected at most %d of them",
				move.controller, move.partition, epochs, asked[move.partition]))
		}
	}
	slices.Sort(bad)
	return bad
}

// askedMoves counts the requests, and the users' versions of /admin/reassign_partitions, that name each partition.
func (p *play) askedMoves() map[kafka.TopicPartition]int {
	asked := map[kafka.TopicPartition]int{}
	for _, note := range p.w.Notes {
		switch n := note.(type) {
		case sim.Wrote:
			if n.Session != p.w.Admin || n.Op.Path != zkpaths.ReassignPartitions {
				continue
			}
			entries, _ := zkpaths.DecodeReassignments(n.Op.Data, true) // a deletion has none
			for _, e := range entries {
				asked[e.Partition]++
			}
		case sim.Handled:
			request, _ := n.Event.(events.AlterReassignments)
			for _, row := range request.Partitions {
				asked[row.Partition]++
			}
		}
	}
	return asked
}

// startedMove includes the controller, since each successor starts a running move again.
type startedMove struct {
	controller kafka.BrokerID
	partition  kafka.TopicPartition
}

// startedMoves returns the leader epochs at which moves have started, which is when brokers were sent a new replica.
// Epoch 0 is the partition's creation.
func (p *play) startedMoves() map[startedMove][]int32 {
	epochs := map[startedMove][]int32{}
	for _, note := range p.w.Notes {
		sent, _ := note.(sim.Sent)
		request, ok := sent.Request.(*control.LeaderAndISRRequest)
		if !ok {
			continue
		}
		for _, state := range request.Partitions {
			move := startedMove{sent.From, state.TopicPartition}
			if state.IsNew && state.LeaderEpoch > 0 && !slices.Contains(epochs[move], state.LeaderEpoch) {
				epochs[move] = append(epochs[move], state.LeaderEpoch)
			}
		}
	}
	return epochs
}
