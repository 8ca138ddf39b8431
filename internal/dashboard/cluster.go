package dashboard

import (
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/dashboard/actions"
	"github.com/zkcontroller/zkcontroller/internal/dashboard/history"
	"github.com/zkcontroller/zkcontroller/internal/dashboard/overview"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/kafka"
)

const (
	homeRows     = 50
	homeLines    = 10
	homeBrokers  = 10
	homeFindings = 8
	homeLosses   = 3
	// homePatience keeps the first paint early. A large cluster appears when it has been read.
	homePatience = 60 * time.Millisecond
)

type clusterView struct {
	links
	*overview.Summary
	Health       overview.Health
	Findings     []report.Finding
	MoreFindings int
	Standby      []kafka.BrokerID // this process's controllers, if none of them is active
	Cards        cardsView
	Map          *mapView
	Timeline     *timelineView
	Losses       []loss // the latest, first
	Loads        []actions.Load
	Acts         bool
	Stories      bool // the cluster can play them
	Token        string
}

// cardsView shows brokers.
type cardsView struct {
	links
	Cards []card
	All   string // the address that lists all, if some are left out
	Acts  bool
}

type card struct {
	overview.Broker
	*BrokerState      // nil unless it runs in this process
	Down         bool `json:"-"`
	Controls     bool `json:"controller,omitempty"`
}

func (s *Server) clusterPage(q *request) (*page, error) {
	q.patience = homePatience
	v := clusterView{links: q.links, Acts: s.o.Actions != nil, Token: s.token}
	var findings []report.Finding
	err := s.look(q, func(now sight) (err error) {
		findings = s.awaitFindings(q.Context(), homePatience/4)
		v.Summary, v.Health, v.Standby, v.Cards = now.Summary, now.Health(findings), s.standby(now), s.cardsView(q, now)
		v.Losses = s.losses(q, now)
		v.Map, err = s.mapView(q, now, "", homeRows)
		return err
	})
	if err != nil {
		return nil, err
	}
	v.Findings = findings[:min(len(findings), homeFindings)]
	v.MoreFindings = len(findings) - len(v.Findings)
	v.Timeline = s.recent(q, history.Filter{}, homeLines)
	if v.Acts {
		v.Loads, v.Stories = s.o.Actions.Loads(), s.o.Actions.HasStories()
	}
	return &page{Title: sentence(v.Health.Says), Section: "cluster", Large: v.Map.Dense != nil, template: "cluster", view: v}, nil
}

// loss is an event in which partitions lost their leader.
type loss struct {
	lineView
	Over bool // the first of them has a leader again
}

func (s *Server) losses(q *request, now sight) (latest []loss) {
	for _, l := range slices.Backward(s.chronicle.Losses()) {
		if l.RingSeq <= q.at && len(latest) < homeLosses {
			row, ok := now.Row(now.cluster, l.Examples[0].Name())
			latest = append(latest, loss{lineView{q.links, l}, ok && row.Leader >= 0 && !now.Down(row.Leader)})
		}
	}
	return latest
}

func (s *Server) standby(now sight) []kafka.BrokerID {
	if now.Controller != nil && slices.Contains(s.o.Candidates, now.Controller.ID) {
		return nil
	}
	return s.o.Candidates
}

func (s *Server) cards(now sight) []card {
	cards, states := make([]card, len(now.Brokers)), s.samples.get().Brokers
	for i, b := range now.Brokers {
		cards[i] = card{Broker: b, Down: now.Down(b.ID), Controls: now.Controller != nil && now.Controller.ID == b.ID}
		if state, ok := states[b.ID]; ok {
			cards[i].BrokerState = &state
		}
	}
	return cards
}

// cardsView lists all brokers while they are few, and else the unwell first.
func (s *Server) cardsView(q *request, now sight) cardsView {
	v := cardsView{links: q.links, Cards: s.cards(now), Acts: s.o.Actions != nil}
	if len(v.Cards) > homeBrokers && q.query.Get("brokers") != "all" {
		rank := func(c card) int {
			return slices.Index([]bool{c.Down, c.OutOfSync > 0, c.Controls, true}, true)
		}
		slices.SortStableFunc(v.Cards, func(a, b card) int { return rank(a) - rank(b) })
		v.Cards, v.All = v.Cards[:homeBrokers], q.same("brokers", "all")
	}
	return v
}
