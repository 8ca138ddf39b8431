package dashboard

import (
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/dashboard/actions"
	"github.com/zkcontroller/zkcontroller/internal/dashboard/overview"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// drawnHops is how many hops story.css can put in order. No story has more in a step.
const drawnHops = 12

// drawing shows a story's step. Its boxes have the present state, and its wires the numbered hops that led there.
type drawing struct {
	links
	Step        int
	Hops        []actions.Hop
	Znodes      []drawnZnode
	Controllers []drawnController
	Brokers     []drawnBroker
	HasBars     bool
	Row         *overview.Row // nil while the topic has no partition
}

type drawnZnode struct {
	Path, Says string
	Numbers    []int
}

type drawnController struct {
	actions.Controller
	Elected bool // it holds /controller
	Wire    []label
}

type drawnBroker struct {
	card
	Cell   overview.Cell
	Wire   []label // to the controller
	Writes []label // to ZooKeeper
}

// label names the messages of one kind on a wire.
type label struct {
	Kind    actions.Way
	Text    string
	Numbers []int
}

func (s *Server) drawing(q *request, now sight, story actions.Progress, trace actions.Trace) *drawing {
	d := &drawing{links: q.links, Step: story.Step, Hops: trace.Hops[max(len(trace.Hops)-drawnHops, 0):]}
	tp := kafka.TopicPartition{Topic: story.Topic}
	d.addZnodes(now.cluster, tp)
	d.addControllers(now, trace.Controllers)
	cells, logs := make([]overview.Cell, len(story.Brokers)), s.samples.get().Logs[tp]
	if row, ok := now.Row(now.cluster, tp); ok {
		d.Row, cells = &row, now.Cells(row, story.Brokers, logs)
	}
	cards := s.cards(now)
	for i, id := range story.Brokers {
		b := drawnBroker{card: card{Broker: overview.Broker{ID: id}, Down: true}, Cell: cells[i]}
		if at := slices.IndexFunc(cards, func(c card) bool { return c.ID == id }); at >= 0 {
			b.card = cards[at]
		}
		// ZooKeeper lists a replica until the whole topic is gone, but its broker knows that it has deleted it.
		if _, hasLog := logs[id]; b.Cell.Role == overview.Offline && b.BrokerState != nil && !hasLog {
			b.Cell.Role = ""
		}
		d.Brokers, d.HasBars = append(d.Brokers, b), d.HasBars || b.Cell.Bar != nil
	}
	for i, hop := range d.Hops {
		for _, m := range hop.Messages {
			d.addMessage(m, i+1)
		}
	}
	return d
}

// addZnodes lists those znodes of the story that exist.
func (d *drawing) addZnodes(c *zkmeta.Cluster, tp kafka.TopicPartition) {
	add := func(status zkmeta.Status, path, format string, args ...any) {
		if status == zkmeta.Present {
			d.Znodes = append(d.Znodes, drawnZnode{Path: path, Says: fmt.Sprintf(format, args...)})
		}
	}
	add(c.Controller.Status, zkpaths.Controller, "broker %d", c.Controller.Payload.Broker)
	add(c.ControllerEpoch.Status, zkpaths.ControllerEpoch, "%d", c.ControllerEpoch.Payload)
	add(zkmeta.Present, zkpaths.BrokerIDs, "%s", humanize.BrokerList(slicesx.Map(c.Brokers, func(b zkmeta.Broker) kafka.BrokerID { return b.ID })))
	if p := c.Partition(tp); p != nil {
		state := p.State.Payload
		add(zkmeta.Present, zkpaths.TopicPath(tp.Topic), "replicas %s", humanize.BrokerList(p.Replicas))
		add(p.State.Status, zkpaths.PartitionStatePath(tp), "leader %s, ISR %s, leader epoch %d", timeline.LeaderText(state.Leader), humanize.BrokerList(state.ISR), state.LeaderEpoch)
	}
	for _, move := range c.Reassignments.Payload {
		if move.Partition == tp {
			add(c.Reassignments.Status, zkpaths.ReassignPartitions, "new replicas %s", humanize.BrokerList(move.Replicas))
		}
	}
	if t := c.Topic(tp.Topic); t != nil && t.Deleting {
		add(zkmeta.Present, zkpaths.DeleteTopicPath(tp.Topic), "exists")
	}
}

// addControllers also draws an elected controller that has done nothing in the story yet.
func (d *drawing) addControllers(now sight, acting []actions.Controller) {
	elected := kafka.NoController
	if now.Controller != nil && now.Epoch != nil {
		elected = now.Controller.ID
		if !slices.ContainsFunc(acting, func(c actions.Controller) bool { return c.ID == elected }) {
			acting = append(acting, actions.Controller{ID: elected, Epoch: *now.Epoch})
		}
	}
	for _, c := range acting {
		d.Controllers = append(d.Controllers, drawnController{Controller: c, Elected: c.ID == elected})
	}
}

// addMessage leaves out the wire of a broker that is not drawn. The hop's sentence still names it.
func (d *drawing) addMessage(m actions.Message, number int) {
	broker := &drawnBroker{}
	if i := slices.IndexFunc(d.Brokers, func(b drawnBroker) bool { return b.ID == m.Peer }); i >= 0 {
		broker = &d.Brokers[i]
	}
	if m.Kind == actions.Request || m.Kind == actions.Report {
		broker.Wire = labeled(broker.Wire, m.Kind, m.What, number)
		return
	}
	if m.Kind == actions.ISRWrite {
		broker.Writes = labeled(broker.Writes, m.Kind, humanize.Broker(m.Peer)+" writes", number)
	} else if i := slices.IndexFunc(d.Controllers, func(c drawnController) bool { return c.ID == m.Peer }); i >= 0 {
		d.Controllers[i].Wire = labeled(d.Controllers[i].Wire, m.Kind, wireWords[m.Kind], number)
	}
	i := slices.IndexFunc(d.Znodes, func(z drawnZnode) bool { return z.Path == m.What })
	if i < 0 {
		i, d.Znodes = len(d.Znodes), append(d.Znodes, drawnZnode{Path: m.What})
	}
	d.Znodes[i].Numbers = append(d.Znodes[i].Numbers, number)
	if m.Deletes && d.Znodes[i].Says == "" {
		d.Znodes[i].Says = "deleted"
	}
}

var wireWords = map[actions.Way]string{actions.Watch: "watch fires", actions.Written: "write", actions.Refused: "write refused"}

func labeled(wire []label, kind actions.Way, text string, number int) []label {
	i := slices.IndexFunc(wire, func(l label) bool { return l.Text == text })
	if i < 0 {
		return append(wire, label{kind, text, []int{number}})
	}
	wire[i].Numbers = slices.Compact(append(wire[i].Numbers, number))
	return wire
}
