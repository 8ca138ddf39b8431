package dashboard

import (
	"math"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/dashboard/history"
	"github.com/zkcontroller/zkcontroller/internal/dashboard/overview"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const (
	pagePeriods = 14
	pageOutages = 10
)

type partitionView struct {
	links
	Name        kafka.TopicPartition
	Row         *overview.Row // nil if it has been deleted
	Advice      adviceView
	Unresolved  problemsView
	Unnotified  unnotifiedView
	Map         *mapView
	Records     *recordsView    // nil without Options.Contents
	Election    *history.Period // nil if the timeline does not have it
	Written     time.Time
	Outages     []history.Outage // newest first
	MoreOutages int
	Strip       []*history.Period // the columns of the strip chart, oldest first
	Lanes       []lane            // its rows
	Periods     []*history.Period // those of the strip, newest first
	Older       string
	Newest      string
	Hours       *hoursChart
	Logs        *logChart
	Node        *nodeView
}

type lane struct {
	Broker kafka.BrokerID
	Roles  []overview.Role
}

// partitionOf returns what is known of the partition that the path names, and calls found if the cluster has it.
func (s *Server) partitionOf(q *request, found func(sight, overview.Row)) (kafka.TopicPartition, *history.History, error) {
	tp, ok := overview.ParseName(q.PathValue("name"))
	if !ok {
		return tp, nil, badRequest("%q is not the name of a partition; give one such as orders-0", q.PathValue("name"))
	}
	var summary *overview.Summary
	var row overview.Row
	var missing error
	err := s.look(q, func(now sight) error {
		summary = now.Summary
		if row, ok = now.Row(now.cluster, tp); ok {
			found(now, row)
		} else {
			missing = noPartition(now.cluster, tp)
		}
		return nil
	})
	if err != nil {
		return tp, nil, err
	}
	history := s.chronicle.History(tp, q.at, row.Replicas, summary.Down)
	if len(history.Periods) == 0 {
		err = missing
	}
	return tp, history, err
}

func noPartition(c *zkmeta.Cluster, tp kafka.TopicPartition) error {
	if t := c.Topic(tp.Topic); t != nil {
		return notFound("there is no partition %s; the topic has %s", tp, humanize.Counted(len(t.Partitions), "partition"))
	}
	return notFound("there is no partition %s, and no topic %s", tp, tp.Topic)
}

func (s *Server) partitionPage(q *request) (*page, error) {
	from, err := q.number("from", math.MaxInt, 1, math.MaxInt)
	if err != nil {
		return nil, err
	}
	wanted, err := q.recordsQuery()
	if err != nil {
		return nil, err
	}
	v := partitionView{links: q.links}
	var summary *overview.Summary // nil if the partition is gone
	tp, history, err := s.partitionOf(q, func(now sight, row overview.Row) {
		summary = now.Summary
		v.Row, v.Map = &row, &mapView{links: q.links, Detailed: true, Page: overview.Page{Rows: []overview.Row{row}}}
		s.fill(v.Map, now)
		v.Unnotified = s.unnotifiedView(q, now.UnnotifiedOf(now.cluster, now.cluster.Topic(row.Topic), row.Partition))
	})
	if err != nil {
		return nil, err
	}
	v.links = q.following(tp.String())
	v.Name, v.Unresolved = tp, s.unresolved(q, timeline.ScopeOf(tp))
	if v.Row != nil {
		findings := s.findingsFor(q, v.Row.Condition == overview.Well)
		v.Advice = q.advice(findings, partitionSubject(*v.Row, findings)).after(v.Unresolved)
		if v.Election = history.Election(v.Row.Leader); v.Row.Mtime > 0 {
			v.Written = time.UnixMilli(v.Row.Mtime)
		}
		v.Records = s.records(q, *v.Row, summary, history, wanted)
		v.Node, _ = s.nodeView(q, zkpaths.PartitionStatePath(tp), false) // the rest of the page says why there is none
	}
	v.setOutages(history.Outages, q.query.Get("outages") == "all")
	v.setPeriods(q, history.Periods, uint64(from))
	if summary != nil {
		v.markMistyped(summary)
	}
	end := time.Now()
	if steps := s.o.Source.Steps(); steps != nil {
		end = newSlider(q, steps).Time
	}
	v.Hours, v.Logs = newHoursChart(history.ISRChanges, end), newLogChart(s.samples.trace(tp), s.samples.get().Logs[tp], end)
	return &page{Title: tp.String(), Section: "partitions", template: "partition", view: v}, nil
}

func (v *partitionView) setOutages(outages []history.Outage, all bool) {
	slices.Reverse(outages)
	if v.Outages = outages; !all && len(outages) > pageOutages {
		v.Outages, v.MoreOutages = outages[:pageOutages], len(outages)-pageOutages
	}
}

// setPeriods shows the periods that began with the event from or earlier.
func (v *partitionView) setPeriods(q *request, periods []*history.Period, from uint64) {
	if end := periodsUpTo(periods, from); end < len(periods) {
		periods, v.Newest = periods[:end], q.same("from", "")
	}
	if older := len(periods) - pagePeriods; older > 0 {
		periods, v.Older = periods[older:], q.same("from", periods[older-1].Seq)
	}
	v.Strip, v.Periods = periods, slices.Clone(periods)
	slices.Reverse(v.Periods)
	var brokers []kafka.BrokerID
	for _, p := range periods {
		brokers = append(append(brokers, p.Replicas...), p.State.ISR...)
	}
	slices.Sort(brokers)
	for _, id := range slices.Compact(brokers) {
		l := lane{id, make([]overview.Role, len(periods))}
		for i, p := range periods {
			if !p.Deleted && (slices.Contains(p.Replicas, id) || slices.Contains(p.State.ISR, id)) {
				l.Roles[i] = overview.RoleOf(id, p.State.Leader, p.State.ISR, slices.Contains(p.Down, id))
			}
		}
		v.Lanes = append(v.Lanes, l)
	}
}

// periodsUpTo counts the periods up to the last one that an event began. A leader's line may stand before an event with
// a lower number, so the numbers only decide if the event began no period.
func periodsUpTo(periods []*history.Period, seq uint64) (n int) {
	for i, p := range slices.Backward(periods) {
		if p.Seq == seq {
			return i + 1
		}
		if p.Seq < seq {
			n = max(n, i+1)
		}
	}
	return n
}

// markMistyped corrects the lanes of ids that were never known to be brokers.
func (v *partitionView) markMistyped(now *overview.Summary) {
	for _, l := range v.Lanes {
		for i, role := range l.Roles {
			l.Roles[i] = now.Refine(l.Broker, role)
		}
	}
}
