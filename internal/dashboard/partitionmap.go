package dashboard

import (
	"cmp"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/dashboard/overview"
	"github.com/zkcontroller/zkcontroller/kafka"
)

const (
	pageRows = 100
	maxRows  = 1000 // of the JSON interface
	// foldedRows is how many internal topics get a row each on the first page.
	foldedRows = 10
	// fewBrokers is how many brokers get a column each in the map.
	fewBrokers = 8
)

type mapView struct {
	links
	overview.Page
	Query       overview.Query
	Columns     []column
	Lines       []mapRow
	Folded      []overview.Topic // internal topics, which have one row each
	MoreFolded  int
	Listed      bool // there are no columns, and each row lists its own replicas
	HasBars     bool
	HasLast     bool
	Detailed    bool // it is of one topic, and rows name their ISR and high watermark
	Total       int  // partitions without any filter
	Paged       bool // there are more partitions than rows
	Form        string
	First, Last int
	Start, More string               // the addresses of the first and the next page
	Back        string               // that of the previous page
	Conditions  []overview.Condition // to filter by; only the list of all partitions offers them
}

// Filtered reports whether the reader has narrowed the map.
func (v *mapView) Filtered() bool {
	byTopic := v.Query.Topic != "" && !v.Detailed
	return v.Query.Filter != "" || v.Query.Broker != nil || v.Query.Condition != nil || byTopic
}

type column struct {
	ID      kafka.BrokerID
	Absence overview.Role // "" if the broker is registered
}

type mapRow struct {
	overview.Row
	Link  string
	Cells []overview.Cell
	Bar   *overview.Bar // any of the cells'
}

// pieces cuts a name after its dots and underscores, where a browser would not break the line by itself.
func pieces(name string) (all []string) {
	separates := func(i int) bool { return name[i] == '.' || name[i] == '_' }
	start, inWord := 0, false
	for i := range len(name) {
		if separates(i) {
			continue
		}
		if inWord && separates(i-1) {
			all, start = append(all, name[start:i]), i
		}
		inWord = true
	}
	return append(all, name[start:])
}

// rowQuery reads the parameters that select partitions.
func (q *request) rowQuery(limit int, order string) (query overview.Query, err error) {
	query = overview.Query{Filter: strings.TrimSpace(q.query.Get("filter")), Topic: q.query.Get("topic")}
	if order = cmp.Or(q.query.Get("order"), order); order != "name" && order != "unwell" {
		return query, badRequest("order: give name or unwell")
	}
	query.UnwellFirst = order == "unwell"
	if query.After, err = overview.ParseCursor(q.query.Get("after")); err != nil {
		return query, badRequest("after: %v", err)
	}
	if query.Broker, err = q.broker(); err != nil {
		return query, err
	}
	if name := q.query.Get("condition"); name != "" {
		condition, ok := overview.ParseCondition(name)
		if !ok {
			return query, badRequest("condition: give one of %s", strings.Join(slicesx.Map(overview.Conditions(), overview.Condition.String), ", "))
		}
		query.Condition = &condition
	}
	query.Limit, err = q.number("limit", limit, 1, maxRows)
	return query, err
}

// homeMap returns the map of the first page. It folds the internal topics, unless the reader looks for something.
func (s *Server) homeMap(q *request, now sight) (*mapView, error) {
	v := &mapView{links: q.links, Total: now.Partitions, Form: q.URL.Path}
	var err error
	if v.Query, err = q.rowQuery(homeRows, "name"); err != nil {
		return nil, err
	}
	if v.Filtered() {
		return s.mapView(q, now, "", homeRows)
	}
	v.Paged = now.UserPartitions() > homeRows
	if v.Query, err = q.rowQuery(homeRows, v.defaultOrder()); err != nil {
		return nil, err
	}
	v.Query.NoInternal = true
	folded, all := now.InternalTopics(now.cluster, foldedRows)
	v.Folded, v.MoreFolded = folded, all-len(folded)
	s.addRows(v, q, now)
	return v, nil
}

// mapView returns a page of the partition map, of one topic unless that is "".
func (s *Server) mapView(q *request, now sight, topic string, limit int) (*mapView, error) {
	v := &mapView{links: q.links, Detailed: topic != "", Total: now.Partitions}
	if topic == "" {
		v.Form = q.URL.Path
	} else if t := now.cluster.Topic(topic); t != nil {
		v.Total = len(t.Partitions)
	} else {
		v.Total = 0
	}
	v.Paged = v.Total > limit
	var err error
	if v.Query, err = q.rowQuery(limit, v.defaultOrder()); err != nil {
		return nil, err
	}
	v.Query.Topic = cmp.Or(topic, v.Query.Topic)
	s.addRows(v, q, now)
	return v, nil
}

func (v *mapView) defaultOrder() string {
	if v.Paged {
		return "unwell" // they could be on any page otherwise
	}
	return "name"
}

// addRows answers v.Query.
func (s *Server) addRows(v *mapView, q *request, now sight) {
	v.Page = now.Rows(now.cluster, v.Query)
	v.First, v.Last = v.Skipped+1, v.Skipped+len(v.Rows)
	if v.Skipped > 0 {
		v.Start, v.Back = q.same("after", ""), q.same("after", v.Previous)
	}
	if v.Next != "" {
		v.More = q.same("after", v.Next)
	}
	s.fill(v, now)
}

// fill draws the cells of v.Rows.
func (s *Server) fill(v *mapView, now sight) {
	var brokers []kafka.BrokerID
	brokers, v.Listed = columnsOf(v, now)
	v.Columns = slicesx.Map(brokers, func(id kafka.BrokerID) column {
		if now.Down(id) {
			return column{id, now.Absence(id)}
		}
		return column{ID: id}
	})
	logs := s.samples.get().Logs
	for _, r := range v.Rows {
		if v.Listed {
			brokers = r.Replicas
		}
		row := mapRow{r, v.Partition(r.Name()), now.Cells(r, brokers, logs[r.Name()]), nil}
		for _, c := range row.Cells {
			row.Bar, v.HasLast = cmp.Or(row.Bar, c.Bar), v.HasLast || c.Last
		}
		v.HasBars = v.HasBars || row.Bar != nil
		v.Lines = append(v.Lines, row)
	}
}

// columnsOf returns the brokers that get a column. If they are too many, each row lists its own replicas instead.
func columnsOf(v *mapView, now sight) (brokers []kafka.BrokerID, listed bool) {
	if len(now.Brokers) <= fewBrokers {
		return slicesx.Map(now.Brokers, func(b overview.Broker) kafka.BrokerID { return b.ID }), false
	}
	for _, r := range v.Rows {
		brokers = append(brokers, r.Replicas...)
	}
	if brokers = slicesx.SortedSet(brokers); v.Detailed && !v.Paged && len(brokers) <= fewBrokers {
		return brokers, false
	}
	return nil, true
}

type partitionsView struct {
	Map        *mapView
	Broker     []brokerView   // the one that the map is filtered by
	Unnotified unnotifiedView // the filter "below min ISR" misses partitions whose minimum is unknown
}

func (s *Server) partitionsPage(q *request) (*page, error) {
	var v partitionsView
	err := s.look(q, func(now sight) (err error) {
		if v.Map, err = s.mapView(q, now, "", pageRows); err != nil {
			return err
		}
		v.Map.Conditions = overview.Conditions()
		v.Unnotified = s.unnotifiedView(q, now.Summary.Unnotified)
		if v.Map.Query.Broker != nil {
			v.Broker = slicesx.Filter(s.brokerViews(q, now), func(b brokerView) bool { return b.ID == *v.Map.Query.Broker })
		}
		return nil
	})
	return &page{Title: "Partitions", Section: "partitions", template: "partitions", view: v}, err
}
