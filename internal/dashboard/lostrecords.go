package dashboard

import (
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/dashboard/overview"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
)

// lostView shows the latest losses of acknowledged records. Those that last come before those that have just ended.
type lostView struct {
	links
	Losses []timeline.LostRecords
	More   int
}

func (s *Server) lostView(q *request) lostView {
	const listed = 3
	var lasting, ended []timeline.LostRecords
	for _, l := range slices.Backward(s.o.Events.LostRecords()) {
		if l.BackSeq > q.at { // an event log is shown at an earlier moment
			l.Missing, l.Back = l.Missing+l.Back, 0
		}
		switch {
		case l.RingSeq > q.at:
		case l.Missing > 0:
			lasting = append(lasting, l)
		case time.Since(l.BackAt) <= recentFor:
			ended = append(ended, l)
		}
	}
	all := append(lasting, ended...)
	return lostView{q.links, all[:min(len(all), listed)], max(len(all)-listed, 0)}
}

// amend adds a lasting loss to the headline. The znodes show no trace of it, so they alone would earn a green tick.
func (v lostView) amend(h overview.Health) overview.Health {
	if len(v.Losses) == 0 || v.Losses[0].Missing == 0 {
		return h
	}
	if h.Level == "well" {
		h.Level = "warning"
	}
	h.Says += "; acknowledged records were lost"
	return h
}
