package dashboard

import (
	"encoding/json"
	"net/http"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/dashboard/overview"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// json serves a value, or an object with the field "error".
func (s *Server) json(handle func(*request) (any, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		defer s.audience.join()()
		q, err := s.newRequest(w, r)
		var value any
		if err == nil {
			value, err = handle(q)
		}
		w.Header().Set("Content-Type", "application/json")
		if err != nil {
			w.WriteHeader(statusOf(err))
			value = map[string]string{"error": err.Error()}
		}
		_ = json.NewEncoder(w).Encode(value) // the client is gone if this fails
	}
}

func (s *Server) clusterJSON(q *request) (any, error) {
	v := struct {
		Source string          `json:"source"`
		Health overview.Health `json:"health"`
		*overview.Summary
		Brokers  []brokerJSON     `json:"brokers"`
		Findings []report.Finding `json:"findings"`
		Standby  []kafka.BrokerID `json:"standby,omitempty"`
		Lost     time.Time        `json:"zookeeper_lost,omitzero"`
		Notes    []string         `json:"notes,omitempty"`
		Steps    int              `json:"steps,omitempty"`
	}{Source: s.o.Title, Steps: len(s.o.Source.Steps())}
	if s.o.Notes != nil {
		v.Notes = s.o.Notes()
	}
	if err := s.look(q, func(sight) error { return nil }); err != nil {
		return nil, err // there will be no findings to wait for
	}
	sorted := report.Header{Findings: append([]report.Finding{}, s.awaitFindings(q.Context(), q.patience)...)}
	sorted.Conclude(report.Never) // errors first, as in doctor's JSON
	v.Findings = sorted.Findings
	err := s.look(q, func(now sight) error {
		v.Summary, v.Health, v.Brokers, v.Standby, v.Lost = now.Summary, now.HealthJSON(v.Findings), s.brokersJSON(now), s.standby(now), now.lost.UTC()
		return nil
	})
	return v, err
}

func (s *Server) partitionsJSON(q *request) (any, error) {
	query, err := q.rowQuery(pageRows, "name")
	if err != nil {
		return nil, err
	}
	var page overview.Page
	err = s.look(q, func(now sight) error { page = now.Rows(now.cluster, query); return nil })
	return page, err
}

func (s *Server) partitionJSON(q *request) (any, error) {
	var v struct {
		*overview.Row                       // nil if it has been deleted
		Logs          overview.Logs         `json:"logs,omitempty"`
		Explanation   *timeline.Explanation `json:"explanation"` // nil if the timeline has no change of it
	}
	tp, _, err := s.partitionOf(q, func(_ sight, row overview.Row) { v.Row = &row })
	if err != nil {
		return nil, err
	}
	v.Logs, v.Explanation = s.samples.get().Logs[tp], s.chronicle.Explain(tp, q.at, s.o.Title)
	return v, nil
}

func (s *Server) znodeJSON(q *request) (any, error) {
	p, err := q.znodePath()
	if err != nil {
		return nil, err
	}
	return s.readZnode(q, p, true)
}
