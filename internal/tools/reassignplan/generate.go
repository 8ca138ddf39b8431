package reassignplan

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/placement"
	"github.com/zkcontroller/zkcontroller/internal/tools/planfile"
	"github.com/zkcontroller/zkcontroller/internal/tools/spread"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Goals says what a plan is to achieve. The zero value of a limit means none.
type Goals struct {
	Topics []string // names, or patterns of path.Match; nil is all topics

	// Brokers are the only ones that may have replicas; nil is all. Without
	// another goal it also balances replicas, and the report lists unchanged
	// partitions too, as Kafka's tool does.
	Brokers      []kafka.BrokerID
	Decommission []kafka.BrokerID
	Factor       int
	Balance      placement.Options
	IgnoreRacks  bool

	// Demote puts these brokers last in each list. Of the goals above, it allows only Balance.Leaders.
	Demote []kafka.BrokerID

	// Assign gives the replicas of some partitions outright, in place of all the above.
	Assign map[kafka.TopicPartition][]kafka.BrokerID

	Max, Batch Limit // of the whole plan, and of each batch
	Conditions
}

// OnlyBrokers reports whether g has no goal other than Brokers.
func (g Goals) OnlyBrokers() bool {
	return g.Assign == nil && g.Demote == nil && len(g.Decommission) == 0 && g.Factor == 0 && g.Balance == placement.Options{}
}

// limited reports whether the user has asked for only a part of the work.
func (g Goals) limited() bool { return g.Topics != nil || g.Max != Limit{} }

// Report is a plan with its findings (docs/tools.md#plans).
type Report struct {
	report.Header
	Current  planfile.Plan `json:"current"`
	Proposed planfile.Plan `json:"proposed"`
	Topics   []string      `json:"topics"`
	Skipped  []string      `json:"skipped"` // topics and partitions
	Cost     Cost          `json:"cost"`
	Spread   spread.Table  `json:"spread"` // of the selected topics

	// NeedsElection says that a demotion takes effect only after a preferred election.
	NeedsElection bool `json:"-"`

	// Folder has the partitions that change.
	Folder planfile.Folder `json:"-"`
}

// generator is one call of Generate.
type generator struct {
	cluster *zkmeta.Cluster
	goals   Goals
	sizeOf  func(kafka.TopicPartition) int64
	report  *Report
	notes   map[note][]string // the objects of each finding

	registered, leaving map[kafka.BrokerID]bool
	brokers             []placement.BrokerRack // those that may get replicas
	partitions          []placement.Partition
	states              []*zkmeta.Partition // of partitions

	leavesReplicas bool // on a broker of Goals.Decommission
}

// note is a finding without its objects.
type note struct {
	name     string
	severity report.Severity
	says     string
}

func (g *generator) find(severity report.Severity, name, about, says string) {
	n := note{name, severity, says}
	g.notes[n] = append(g.notes[n], about)
}

// flush moves the notes into the report.
func (g *generator) flush() {
	for n, about := range g.notes {
		g.report.Findings = append(g.report.Findings, report.NewFinding(n.name, n.severity, n.says, about...))
	}
	clear(g.notes)
	slices.SortFunc(g.report.Findings, func(a, b report.Finding) int { return cmp.Compare(a.Says, b.Says) })
}

// Generate proposes a plan. Goals that cannot be met are not an error but a report
// that is not accepted. The caller fills in its Source.
func Generate(ctx context.Context, c *zkmeta.Cluster, goals Goals) (*Report, error) {
	r := &Report{Header: report.NewHeader("generate", c), Current: planfile.Of(nil), Proposed: planfile.Of(nil),
		Topics: []string{}, Skipped: []string{}, Spread: spread.Table{}}
	r.Complete = true // unless a node that the plan depends on is unusable
	listAll := goals.Brokers != nil && goals.OnlyBrokers()
	if listAll {
		goals.Balance.Replicas = true
	}
	g := &generator{cluster: c, goals: goals, sizeOf: planfile.SizeOrMedian(goals.Sizes), report: r, notes: map[note][]string{}}
	if goals.Assign != nil {
		g.selectAssigned()
	}
	g.selectBrokers()
	g.checkDemoted()
	g.selectPartitions()
	if g.flush(); !r.Has(report.Error) {
		if err := g.plan(ctx, listAll); err != nil {
			return nil, err
		}
		g.flush()
	}
	r.Conclude(report.Error)
	if r.Exit == report.OK && g.leavesReplicas && !goals.limited() { // a script would switch the broker off
		r.Exit = report.Incomplete
	}
	r.Accepted = new(!r.Has(report.Error))
	return r, ctx.Err()
}

func (g *generator) plan(ctx context.Context, listAll bool) error {
	lists, err := g.propose()
	if err != nil {
		return err
	}
	moves := g.moves(lists)
	if len(moves) == 0 {
		g.find(report.Info, "nothing-to-do", "plan", g.explainEmptyPlan())
	}
	moves = g.limit(moves, lists)
	r := g.report
	r.Folder.All = g.step(moves, lists)
	for _, batch := range split(moves, g.batchLimit()) {
		r.Folder.Batches = append(r.Folder.Batches, g.step(batch, lists))
	}
	listed := r.Folder.All
	if listAll {
		var all []move
		for i, p := range g.partitions {
			if !p.Fixed {
				all = append(all, move{index: i})
			}
		}
		listed = g.step(all, lists)
	}
	r.Current, r.Proposed = planfile.Of(listed.Back), planfile.Of(listed.Moves)
	g.measureSpread(lists)
	if g.goals.Demote != nil {
		r.NeedsElection = g.needsElection(lists)
	} else {
		g.checkPlacement(moves, lists)
	}
	r.Cost = Estimate(ctx, g.cluster, r.Folder.All.Moves, g.goals.Conditions)
	return nil
}

func (g *generator) explainEmptyPlan() string {
	if g.goals.Demote != nil {
		return "no replica list would change"
	}
	says, o := "nothing to do: no partition would change", g.goals.Balance
	evensTotals := o.Replicas || o.Bytes || o.Leaders
	if evensTotals && len(g.report.Topics) > 1 {
		says += "; one topic may still be uneven: to spread it, name only that topic"
	}
	return says
}

// checkPlacement adds the warnings about a plan that may move replicas to other brokers.
func (g *generator) checkPlacement(moves []move, lists [][]kafka.BrokerID) {
	if len(moves) > 0 && g.goals.Assign == nil {
		g.explainSkew()
	}
	for _, m := range moves {
		g.checkCompletion(m, lists[m.index])
	}
	g.checkRacks(lists)
	g.checkShrinking(g.report.Folder.All)
	g.checkDecommission(g.report.Folder.All)
}

func (g *generator) name(i int) kafka.TopicPartition {
	return kafka.TopicPartition{Topic: g.partitions[i].Topic, Partition: g.states[i].Partition}
}

// step returns moves and their rollback, in the order of the partitions.
func (g *generator) step(moves []move, lists [][]kafka.BrokerID) planfile.Step {
	moves = slices.Clone(moves)
	slices.SortFunc(moves, func(a, b move) int { return a.index - b.index })
	s := planfile.Step{Moves: make([]zkpaths.Reassignment, len(moves)), Back: make([]zkpaths.Reassignment, len(moves))}
	for i, m := range moves {
		s.Moves[i] = zkpaths.Reassignment{Partition: g.name(m.index), Replicas: lists[m.index]}
		s.Back[i] = zkpaths.Reassignment{Partition: g.name(m.index), Replicas: g.partitions[m.index].Replicas}
	}
	return s
}

// checkShrinking warns of topics that lose replicas: a replication factor that is
// meant to raise some topics also lowers the others. With Assign, each partition
// has its own factor, and so its own warning.
func (g *generator) checkShrinking(all planfile.Step) {
	last := ""
	for i, m := range all.Moves {
		about, remedy := m.Partition.Topic, "name only some topics"
		if g.goals.Assign != nil {
			about, remedy = m.Partition.String(), "give --assign more brokers"
		}
		if n := len(m.Replicas); n < len(all.Back[i].Replicas) && about != last {
			last = about
			g.find(report.Warning, "fewer-replicas", about,
				fmt.Sprintf("the replication factor drops to %d; check min.insync.replicas, or %s", n, remedy))
		}
	}
}

// checkDecommission warns of brokers that the plan does not empty, counting all topics.
func (g *generator) checkDecommission(all planfile.Step) {
	for _, id := range g.goals.Decommission {
		left := g.replicasOn(id)
		for _, m := range all.Back {
			if slices.Contains(m.Replicas, id) {
				left--
			}
		}
		if left > 0 {
			g.leavesReplicas = true
			g.find(report.Warning, "replicas-remain", humanize.Broker(id),
				"keeps "+humanize.Counted(left, "replica")+" that this plan does not move; do not remove the broker yet")
		}
	}
}

// checkCompletion warns of a move that keeps a replica that is not in sync.
func (g *generator) checkCompletion(m move, target []kafka.BrokerID) {
	for _, id := range target {
		if !slices.Contains(m.added, id) && !slices.Contains(g.states[m.index].State.Payload.ISR, id) {
			g.find(report.Warning, "under-replicated", g.name(m.index).String(), "the reassignment ends only when "+humanize.Broker(id)+" is in sync again")
		}
	}
}

func (g *generator) measureSpread(lists [][]kafka.BrokerID) {
	for _, b := range g.brokers {
		g.report.Spread.Include(b.ID)
	}
	for i, p := range g.partitions {
		g.report.Spread.Add(p.Replicas, lists[i], p.Size)
	}
}
