package clusteradmin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/placement"
	"github.com/zkcontroller/zkcontroller/internal/tools/planfile"
	"github.com/zkcontroller/zkcontroller/internal/tools/reassignplan"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// AskSizes fills in missing sizes if admin can ask brokers. A failure is only a warning.
func AskSizes(ctx context.Context, admin Admin, on *reassignplan.Conditions, notes io.Writer) {
	if a, ok := admin.(ByRequest); ok && on.Sizes == nil {
		askLogDirs(ctx, a, on, notes)
	}
}

// askLogDirs is AskSizes, but always asks, and returns the answers.
func askLogDirs(ctx context.Context, a ByRequest, on *reassignplan.Conditions, notes io.Writer) *brokermeta.Cluster {
	ctx, cancel := context.WithTimeout(ctx, logDirsTimeout(a.Timeout))
	defer cancel()
	answers, err := a.logDirs(ctx)
	switch {
	case on.Sizes != nil:
	case err != nil:
		fmt.Fprint(notes, report.Wrap("warning: ", "  ", a.sizesError(ctx, err).Error()))
	default:
		on.Sizes = largestReplicas(answers)
	}
	return answers
}

// CheckCost prints and returns the cost of a plan, and warns if it may fill a disk. It refuses a plan
// that cannot fit, unless force is set. If the cost or the room is unknown, the plan can still start.
func CheckCost(ctx context.Context, admin Admin, batches [][]zkpaths.Reassignment, on reassignplan.Conditions, force bool, w io.Writer) (reassignplan.Cost, error) {
	moves := slices.Concat(batches...)
	warnOfConnections(ctx, admin, moves, w)
	c, err := ReadCluster(ctx, admin, TopicsOf(PartitionsOf(moves)))
	if err != nil {
		fmt.Fprint(w, report.Wrap("the cost is unknown: ", "  ", err.Error()))
		return reassignplan.Cost{}, nil
	}
	var answers *brokermeta.Cluster
	var dirs planfile.LogDirs
	switch a := admin.(type) {
	case ByRequest:
		answers, dirs = askLogDirs(ctx, a, &on, w), a.DirPlan.Dirs
	case ByZnode:
		answers, on.ByZnode = a.logDirsOf(ctx, copyingBrokers(c, moves)), true
	}
	shortages, gaps := answers.Shortages(c, batches, dirs)
	if err := refuseShortages(shortages); err != nil && !force {
		return reassignplan.Cost{}, err
	}
	cost := reassignplan.Estimate(ctx, c, moves, on)
	WriteCost(w, cost)
	for _, s := range shortages {
		fmt.Fprint(w, report.Wrap("warning: ", "  ", s.String()))
	}
	for _, gap := range gaps {
		fmt.Fprint(w, report.Wrap("not checked: ", "  ", gap.What+"; "+gap.How))
	}
	return cost, nil
}

// WriteCost breaks lines only between clauses, so a number stays with its unit.
func WriteCost(w io.Writer, cost reassignplan.Cost) {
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

// ReadCluster returns the brokers and the named topics, or all topics if names is nil.
// It omits moves in progress if the brokers cannot list them or the user may not.
func ReadCluster(ctx context.Context, admin Admin, names []string) (*zkmeta.Cluster, error) {
	live, err := LiveBrokers(ctx, admin)
	if err != nil {
		return nil, err
	}
	topics, err := describeCurrent(ctx, admin, names, names == nil)
	if err != nil {
		return nil, err
	}
	if a, ok := admin.(ByRequest); ok {
		moving, err := a.ListMoves(ctx)
		if err != nil && !errors.Is(err, errMovesUnknown) && !NotAuthorized(err) {
			return nil, err
		}
		markMoves(topics, moving)
		if err := a.dropStandaloneController(ctx, live); err != nil {
			return nil, err
		}
	}
	c := new(zkmeta.Cluster)
	if a, ok := admin.(ByZnode); ok {
		c.Features = a.features(ctx)
	}
	for _, id := range slices.Sorted(maps.Keys(live)) {
		b := zkmeta.Broker{ID: id}
		b.Status, b.Payload.Broker = zkmeta.Present, kafka.Broker{ID: id, Rack: live[id].Rack, HasRack: live[id].HasRack}
		c.Brokers = append(c.Brokers, b)
	}
	slices.SortFunc(topics, func(a, b Topic) int { return cmp.Compare(a.Name, b.Name) })
	for _, view := range topics {
		t := zkmeta.Topic{Name: view.Name, Deleting: view.Deleting}
		if t.Status = zkmeta.Present; view.Error != "" {
			t.Status, c.Problems = zkmeta.Unusable, append(c.Problems, zkmeta.Problem{Path: zkpaths.TopicPath(t.Name), Err: errors.New(view.Error)})
		}
		for _, v := range view.Partitions {
			p := zkmeta.Partition{PartitionAssignment: &zkpaths.PartitionAssignment{Partition: v.Partition, ReplicaAssignment: v.Assignment()}}
			p.State.Status, p.State.Payload.LeaderAndISR = zkmeta.Present, kafka.LeaderAndISR{Leader: v.Leader, LeaderEpoch: max(0, v.Epoch), ISR: v.ISR}
			t.Partitions = append(t.Partitions, p)
		}
		c.Topics = append(c.Topics, t)
	}
	return c, nil
}

// features reads /feature, which shows the protocol version. It stays Unread if that fails.
func (a ByZnode) features(ctx context.Context) (f zkmeta.Value[zkpaths.Features]) {
	nodes, err := a.Store.Read(ctx, []zkpaths.Read{{Op: zkpaths.GetData, Path: zkpaths.Feature}})
	switch {
	case err != nil:
	case nodes[0].Code == zkpaths.NoNode:
		f.Status = zkmeta.Missing
	case nodes[0].Code == zkpaths.OK:
		if payload, err := zkpaths.DecodeFeatures(nodes[0].Data); err == nil {
			f.Payload, f.Status = payload, zkmeta.Present
		}
	}
	return f
}

// dropStandaloneController removes the controller of "run --listener", which
// metadata lists as a broker although it has no logs.
func (a ByRequest) dropStandaloneController(ctx context.Context, live map[kafka.BrokerID]placement.BrokerRack) error {
	nodes, err := a.nodes(ctx)
	if err != nil || nodes.ControllerID < 0 {
		return err
	}
	node := a.Client.Broker(int(nodes.ControllerID))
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
