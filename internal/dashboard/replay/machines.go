package replay

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/rules/transition"
	"github.com/zkcontroller/zkcontroller/kafka"
	sm "github.com/zkcontroller/zkcontroller/statemachine"
)

// Both machines are laid out by hand on one grid, so that no arrows cross and a state has the same place in each.
// A box is 100 by 38. A test compares the arrows with the tables of package statemachine.

// Box is a state in the drawing.
type Box struct {
	State  string // Kafka's name
	X, Y   int
	Label  []string
	Lit    bool
	Tokens []Token
}

// Token is the followed partition, or one of its replicas, in a state.
type Token struct {
	Text     string
	X, Width int
	Lit      bool
}

// Arrow is a legal transition in the drawing.
type Arrow struct {
	From, To string
	Path     string // of SVG
	X, Y     int    // of Count
	Mark     Mark
	Count    int // of the other partitions' transitions, in a step about those
}

// Machine is a state machine in one step.
type Machine struct {
	Title  string
	Height int
	Boxes  []Box
	Arrows []Arrow
	Others string // those that make the step's transition too, in words
	Short  string // the tokens in words, for a window that folds the machine
	Open   bool   // the step uses it
}

func box(state fmt.Stringer, x, y int, label ...string) Box {
	return Box{State: state.String(), X: x, Y: y, Label: label}
}

func arrow(from, to fmt.Stringer, path string, x, y int) Arrow {
	return Arrow{From: from.String(), To: to.String(), Path: path, X: x, Y: y}
}

var partitionMachine = Machine{Title: "Partition state machine", Height: 170,
	Boxes: []Box{
		box(sm.NonExistentPartition, 8, 22, "NonExistent"),
		box(sm.NewPartition, 146, 22, "New"),
		box(sm.OnlinePartition, 284, 22, "Online"),
		box(sm.OfflinePartition, 146, 98, "Offline"),
	},
	Arrows: []Arrow{
		arrow(sm.NonExistentPartition, sm.NewPartition, "M108 41H144", 126, 17),
		arrow(sm.NewPartition, sm.OnlinePartition, "M246 41H282", 264, 17),
		arrow(sm.NewPartition, sm.OfflinePartition, "M196 60V96", 172, 82),
		arrow(sm.OnlinePartition, sm.OfflinePartition, "M294 60L236 97", 238, 78),
		arrow(sm.OfflinePartition, sm.OnlinePartition, "M246 110L321 61", 316, 94),
		arrow(sm.OnlinePartition, sm.OnlinePartition, "M355 22c-4-22 26-22 22-2", 366, 0),
		arrow(sm.OfflinePartition, sm.OfflinePartition, "M184 136c-4 24 28 24 24 2", 236, 156),
		arrow(sm.OfflinePartition, sm.NonExistentPartition, "M146 117H70q-12 0-12-12V62", 100, 111),
	}}

var replicaMachine = Machine{Title: "Replica state machine", Height: 214,
	Boxes: []Box{
		box(sm.NonExistentReplica, 8, 22, "NonExistent"),
		box(sm.NewReplica, 146, 22, "New"),
		box(sm.OnlineReplica, 284, 22, "Online"),
		box(sm.OfflineReplica, 146, 98, "Offline"),
		box(sm.ReplicaDeletionSuccessful, 8, 174, "Deletion", "Successful"),
		box(sm.ReplicaDeletionStarted, 146, 174, "Deletion", "Started"),
		box(sm.ReplicaDeletionIneligible, 284, 174, "Deletion", "Ineligible"),
	},
	Arrows: []Arrow{
		arrow(sm.NonExistentReplica, sm.NewReplica, "M108 41H144", 126, 17),
		arrow(sm.NewReplica, sm.OnlineReplica, "M246 41H282", 264, 17),
		arrow(sm.NewReplica, sm.OfflineReplica, "M196 60V96", 172, 82),
		arrow(sm.OnlineReplica, sm.OfflineReplica, "M294 60L236 97", 238, 78),
		arrow(sm.OfflineReplica, sm.OnlineReplica, "M246 110L321 61", 316, 94),
		arrow(sm.OnlineReplica, sm.OnlineReplica, "M355 22c-4-22 26-22 22-2", 366, 0),
		arrow(sm.OfflineReplica, sm.OfflineReplica, "M146 107c-26-4-26 24-2 20", 104, 121),
		arrow(sm.OfflineReplica, sm.ReplicaDeletionStarted, "M196 136V172", 172, 158),
		arrow(sm.ReplicaDeletionStarted, sm.ReplicaDeletionSuccessful, "M146 193H110", 127, 170),
		arrow(sm.ReplicaDeletionStarted, sm.ReplicaDeletionIneligible, "M246 193H282", 264, 222),
		arrow(sm.ReplicaDeletionSuccessful, sm.NonExistentReplica, "M58 174V62", 34, 121),
		arrow(sm.ReplicaDeletionIneligible, sm.OnlineReplica, "M356 174V62", 378, 121),
		arrow(sm.OfflineReplica, sm.ReplicaDeletionIneligible, "M246 124L321 173", 316, 148),
		arrow(sm.ReplicaDeletionIneligible, sm.OfflineReplica, "M294 174L236 137", 238, 164),
	}}

// member is the followed partition, or one of its replicas.
type member struct {
	text, state string
	broker      kafka.BrokerID
}

func (t *builder) drawMachines(a *action) (partition, replica Machine) {
	var partitions, replicas []member
	knowsStates := t.drawnController() == t.controller || t.controller == kafka.NoController // the others' are not kept
	if t.follows != nil && knowsStates {
		partitions = []member{{shortName(*t.follows), t.partition, transition.NoBroker}}
		for _, id := range slices.Sorted(maps.Keys(t.replicas)) {
			replicas = append(replicas, member{humanize.Number(id), t.replicas[id], id})
		}
	}
	return t.drawMachine(partitionMachine, "partition", partitions, a), t.drawMachine(replicaMachine, "replica", replicas, a)
}

func (t *builder) drawMachine(m Machine, noun string, members []member, a *action) Machine {
	m.Boxes, m.Arrows = slices.Clone(m.Boxes), slices.Clone(m.Arrows)
	var short []string
	for i := range m.Boxes {
		b := &m.Boxes[i]
		b.Lit = len(a.moved) > 0 && a.moved[0].To == b.State
		if names := b.place(members, a); names != "" {
			short = append(short, names+" "+strings.Join(b.Label, ""))
		}
		m.Open = m.Open || b.Lit
	}
	m.Short = strings.Join(short, "; ")
	if m.Open {
		if n := otherCounts(t.event)[a.moved[0].Kind]; n > 0 {
			m.Others = "and " + humanize.Counted(n, "other "+noun)
		}
	}
	for i := range m.Arrows {
		r := &m.Arrows[i]
		kind := transition.Kind{From: r.From, To: r.To}
		r.Count = a.counts[kind]
		if r.Count > 0 || len(a.moved) > 0 && a.moved[0].Kind == kind {
			r.Mark, m.Open = Lit, true
		} else if slices.Contains(t.view.passed, kind) {
			r.Mark = Earlier
		}
	}
	return m
}

// place puts tokens on the upper edge of a box, and returns their names.
func (b *Box) place(members []member, a *action) string {
	const padding, letter, gap = 12, 7, 2
	var names []string
	x := -4
	for _, h := range members {
		if h.state != b.State {
			continue
		}
		moves := slices.ContainsFunc(a.moved, func(s transition.Step) bool { return s.Broker == h.broker })
		token := Token{h.text, x, padding + letter*len([]rune(h.text)), moves}
		b.Tokens, names, x = append(b.Tokens, token), append(names, h.text), x+token.Width+gap
	}
	return strings.Join(names, ", ")
}

// Middle returns the x of the token's text.
func (t Token) Middle() int { return t.X + t.Width/2 }

// shortName leaves out the beginning of a name that would cover the loop beside it.
func shortName(tp kafka.TopicPartition) string {
	const most, kept = 10, 8 // the ellipsis is as wide as two letters
	if name := []rune(tp.String()); len(name) > most {
		return "…" + string(name[len(name)-kept:])
	}
	return tp.String()
}
