package dashboard

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/dashboard/overview"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// maxTiles is how many brokers a page lists.
const maxTiles = 200

// brokerJSON is a broker as ZooKeeper and this process know it.
type brokerJSON struct {
	overview.Broker
	*BrokerState      // nil unless it runs in this process
	Controls     bool `json:"controller,omitempty"`
}

// brokerView is a broker on a page: in a box of the drawing, or as a tile that opens.
type brokerView struct {
	links
	brokerJSON
	Down          bool
	MayBeMistyped bool   // only if it is Down
	Flaw          string // of its registration: ignored, unreadable or ""
	Buttons       bool
}

// Trouble says what is wrong with the broker itself, or returns "".
func (b brokerView) Trouble() string {
	switch {
	case b.MayBeMistyped:
		return cmp.Or(b.Flaw, overview.Unregistered.Words())
	case b.Flaw != "" || b.Down:
		return cmp.Or(b.Flaw, "down")
	case b.BrokerState == nil:
		return ""
	case b.Phase == "down":
		return "dead, still registered"
	case b.Phase != "running":
		return b.Phase
	case b.CutOff:
		return "cut off from ZooKeeper"
	}
	return b.Impaired
}

// Unwell reports whether there is more to say than that the broker is up or down.
func (b brokerView) Unwell() bool { return b.Flaw != "" || (!b.Down && b.Trouble() != "") }

// Tone returns the role whose colors the broker's tile has.
func (b brokerView) Tone() string {
	switch {
	case b.Flaw != "" || b.Down:
		return string(overview.Down)
	case b.Unwell() || b.OutOfSync > 0:
		return string(overview.OutOfSync)
	}
	return string(overview.InSync)
}

// TileText returns the words behind the broker's id.
func (b brokerView) TileText() string {
	switch trouble := b.Trouble(); {
	case b.LastInSync > 0:
		return trouble + ", last in sync for " + humanize.Counted(b.LastInSync, "partition")
	case trouble == "" && b.OutOfSync > 0:
		return "is out of " + humanize.Counted(b.OutOfSync, "ISR")
	default:
		return trouble
	}
}

// Share words the broker's part in all partitions.
func (b brokerView) Share() string {
	share := fmt.Sprintf("All partitions: hosts %d, leads %d", b.Replicas, b.Leads)
	if out := b.OutOfSync - b.LastInSync; out > 0 { // OutOfSync has every replica of a dead broker
		share += fmt.Sprintf(", %d out of sync", out)
	}
	return share
}

// address is an endpoint in the pieces between which a narrow box may break it. They keep their separators.
type address struct{ Listener, Host, Port string }

// Addresses returns the broker's endpoints.
func (b brokerView) Addresses() (all []address) {
	for _, e := range b.Endpoints {
		host, port := strings.LastIndexByte(e, '/')+1, strings.LastIndexByte(e, ':')+1
		port = max(port, host)
		all = append(all, address{e[:host], e[host:port], e[port:]})
	}
	return all
}

// faultButton leads to an action on a broker.
type faultButton struct{ Label, Action string }

// Faults returns the broker's buttons.
func (b brokerView) Faults() []faultButton {
	switch {
	case !b.Buttons:
		return nil
	case b.Phase == "down":
		return []faultButton{{"Start", "start"}}
	case b.CanResume:
		return []faultButton{{"Kill", "kill"}, {"Resume", "resume"}}
	}
	return []faultButton{{"Kill", "kill"}, {"Pause", "pause"}}
}

func (s *Server) brokersJSON(now sight) []brokerJSON {
	all, states := make([]brokerJSON, len(now.Brokers)), s.samples.get().Brokers
	for i, b := range now.Brokers {
		all[i] = brokerJSON{Broker: b, Controls: now.Controller != nil && now.Controller.ID == b.ID}
		if state, ok := states[b.ID]; ok {
			all[i].BrokerState = &state
		}
	}
	return all
}

// brokerViews also has the brokers of this process that have left no trace in ZooKeeper, so that they can be started.
func (s *Server) brokerViews(q *request, now sight) (all []brokerView) {
	ignored := map[string]bool{}
	for _, u := range s.o.Events.Unresolved(q.at) {
		if u.Outcome == problem.Ignored {
			ignored[u.Subject] = true
		}
	}
	brokers := s.brokersJSON(now)
	for id, state := range s.samples.get().Brokers {
		if !slices.ContainsFunc(now.Brokers, func(b overview.Broker) bool { return b.ID == id }) {
			brokers = append(brokers, brokerJSON{Broker: overview.Broker{ID: id}, BrokerState: &state})
		}
	}
	slices.SortFunc(brokers, func(a, b brokerJSON) int { return cmp.Compare(a.ID, b.ID) })
	for _, b := range brokers {
		emulated := b.BrokerState != nil
		v := brokerView{links: q.links, brokerJSON: b, Down: now.Down(b.ID) && !(emulated && b.CutOff), Buttons: emulated && s.o.Actions != nil}
		v.MayBeMistyped = v.Down && now.MayBeMistyped(b.ID)
		if ignored[zkpaths.BrokerPath(b.ID)] {
			v.Flaw = "ignored"
		} else if b.Unreadable {
			v.Flaw = "unreadable"
		}
		all = append(all, v)
	}
	return all
}

// tilesView lists brokers that have no box.
type tilesView struct {
	Tiles []brokerView
	More  int // brokers that are left out
}

// Total counts the brokers.
func (v tilesView) Total() int { return len(v.Tiles) + v.More }

// newTilesView puts the unwell first, since only the first rows are in sight.
func newTilesView(brokers []brokerView) tilesView {
	rank := func(b brokerView) int {
		return slices.Index([]bool{b.LastInSync > 0, b.Trouble() != "", b.OutOfSync > 0, b.Controls, true}, true)
	}
	sorted := slices.SortedStableFunc(slices.Values(brokers), func(a, b brokerView) int { return rank(a) - rank(b) })
	return tilesView{sorted[:min(len(sorted), maxTiles)], max(len(sorted)-maxTiles, 0)}
}
