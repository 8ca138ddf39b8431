package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tools/reassignplan"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/reassign"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// readConditions returns what the flags and the configuration say about the cost of a plan.
func readConditions(cmd *cobra.Command, rate int64) (on reassignplan.Conditions, _ error) {
	c, _, err := readConfig(cmd)
	if err != nil {
		return on, err
	}
	if on.Settings, err = rehearsalSettings(c); err != nil {
		return on, err
	}
	on.Throttle = rate
	on.Sizes, err = readSizesFile(cmd)
	return on, err
}

// askSizes fills in missing sizes if admin can ask brokers. A failure is only a warning.
func askSizes(ctx context.Context, admin clusterAdmin, on *reassignplan.Conditions, notes io.Writer) {
	a, ok := admin.(byRequest)
	if !ok || on.Sizes != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, min(a.timeout/4, 3*time.Second))
	defer cancel()
	var err error
	if on.Sizes, err = a.sizes(ctx); err != nil {
		fmt.Fprint(notes, report.Wrap("warning: ", "  ", err.Error()))
	}
}

// printCost prints and returns the cost of moves. If it is unknown, the moves can still start.
func printCost(ctx context.Context, admin clusterAdmin, moves []zkpaths.Reassignment, on reassignplan.Conditions, w io.Writer) reassignplan.Cost {
	c, err := surveyOf(ctx, admin, topicsOf(partitionsOf(moves)))
	if err != nil {
		fmt.Fprint(w, report.Wrap("the cost is unknown: ", "  ", err.Error()))
		return reassignplan.Cost{}
	}
	_, on.ByZnode = admin.(byZnode)
	askSizes(ctx, admin, &on, w)
	cost := reassignplan.Estimate(ctx, c, moves, on)
	writeCost(w, cost)
	return cost
}

// writeCost breaks lines only between clauses, so a number stays with its unit.
func writeCost(w io.Writer, cost reassignplan.Cost) {
	line := ""
	for clause := range strings.SplitAfterSeq(cost.String(), "; ") {
		if len(line)+len(clause) > report.Width {
			fmt.Fprintln(w, strings.TrimSpace(line))
			line = ""
		}
		line += clause
	}
	fmt.Fprintln(w, line)
}

// surveyOf returns the brokers and the named topics, or all topics if names is nil.
// It omits moves in progress if the brokers cannot list them or the user may not.
func surveyOf(ctx context.Context, admin clusterAdmin, names []string) (*zkmeta.Cluster, error) {
	live, err := liveBrokers(ctx, admin)
	if err != nil {
		return nil, err
	}
	topics, err := admin.describe(ctx, names, names == nil)
	if err != nil {
		return nil, err
	}
	if a, ok := admin.(byRequest); ok {
		moving, err := a.ongoing(ctx)
		if err != nil && !errors.Is(err, errMovesUnknown) && !notAuthorized(err) {
			return nil, err
		}
		markMoves(topics, moving)
		if err := a.dropStandaloneController(ctx, live); err != nil {
			return nil, err
		}
	}
	c := new(zkmeta.Cluster)
	for _, id := range slices.Sorted(maps.Keys(live)) {
		b := zkmeta.Broker{ID: id}
		b.Status, b.Payload.Broker = zkmeta.Present, kafka.Broker{ID: id, Rack: live[id].Rack, HasRack: live[id].HasRack}
		c.Brokers = append(c.Brokers, b)
	}
	slices.SortFunc(topics, func(a, b topicView) int { return cmp.Compare(a.Name, b.Name) })
	for _, view := range topics {
		t := zkmeta.Topic{Name: view.Name, Deleting: view.Deleting}
		if t.Status = zkmeta.Present; view.Error != "" {
			t.Status, c.Problems = zkmeta.Unusable, append(c.Problems, zkmeta.Problem{Path: zkpaths.TopicPath(t.Name), Err: errors.New(view.Error)})
		}
		for _, v := range view.Partitions {
			p := zkmeta.Partition{PartitionAssignment: &zkpaths.PartitionAssignment{Partition: v.Partition, ReplicaAssignment: v.assignment()}}
			p.State.Status, p.State.Payload.LeaderAndISR = zkmeta.Present, kafka.LeaderAndISR{Leader: v.Leader, LeaderEpoch: max(0, v.Epoch), ISR: v.ISR}
			t.Partitions = append(t.Partitions, p)
		}
		c.Topics = append(c.Topics, t)
	}
	return c, nil
}

// dropStandaloneController removes the controller of "run --listener", which
// metadata lists as a broker although it has no logs.
func (a byRequest) dropStandaloneController(ctx context.Context, live map[kafka.BrokerID]reassign.BrokerRack) error {
	nodes, err := a.nodes(ctx)
	if err != nil || nodes.ControllerID < 0 {
		return err
	}
	node := a.client.Broker(int(nodes.ControllerID))
	if ok, err := offers(ctx, node, kmsg.DescribeLogDirs); !ok {
		return err
	}
	req := kmsg.NewPtrDescribeLogDirsRequest()
	req.Topics = []kmsg.DescribeLogDirsRequestTopic{}
	resp, err := ask[*kmsg.DescribeLogDirsResponse](ctx, node, req)
	if err == nil && len(resp.Dirs) == 1 && resp.Dirs[0].Dir == "controller-without-logs" { // as package endpoint names it
		delete(live, kafka.BrokerID(nodes.ControllerID))
	}
	return err
}
