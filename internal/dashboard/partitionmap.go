package dashboard

import (
	"cmp"
	"image/png"
	"net/http"
	"strconv"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/dashboard/overview"
	"github.com/zkcontroller/zkcontroller/kafka"
)

const (
	pageRows  = 100
	maxRows   = 1000 // of the JSON interface
	denseFrom = 500  // partitions above which the dense map is shown
	wideUpTo  = 8    // brokers whose cells have room for words
)

type mapView struct {
	links
	overview.Page
	Query       overview.Query
	Columns     []column
	Lines       []mapRow
	Compact     bool
	HasBars     bool
	Detailed    bool // rows name their ISR and high watermark
	Paged       bool // there are more partitions than rows
	Form        string
	First, Last int
	Start, More string // the addresses of the first and the next page
	Dense       *denseView
}

type column struct {
	ID   kafka.BrokerID
	Down bool
}

type mapRow struct {
	overview.Row
	Link  string
	Cells []overview.Cell
	Bar   *overview.Bar // any of the cells'
}

type denseView struct {
	Source                       string
	Width, Height, Columns, Rows int
	Count                        int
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
	query.Limit, err = q.number("limit", limit, 1, maxRows)
	return query, err
}

// mapView returns a page of the partition map, of one topic unless that is "".
func (s *Server) mapView(q *request, now sight, topic string, limit int) (*mapView, error) {
	v := &mapView{links: q.links, Detailed: topic != "", Paged: topic == "" && now.Partitions > limit}
	if few := 10; topic == "" && (now.Partitions > few || q.URL.Path != "/") {
		v.Form = q.URL.Path
	}
	order := "name"
	if v.Paged {
		order = "unwell" // they could be on any page otherwise
	}
	var err error
	if v.Query, err = q.rowQuery(limit, order); err != nil {
		return nil, err
	}
	v.Query.Topic = cmp.Or(topic, v.Query.Topic)
	v.Page = now.Rows(now.cluster, v.Query)
	v.First, v.Last = v.Skipped+1, v.Skipped+len(v.Rows)
	if v.Skipped > 0 {
		v.Start = q.same("after", "")
	}
	if v.Next != "" {
		v.More = q.same("after", v.Next)
	}
	s.fill(v, now)
	if topic == "" && now.Partitions > denseFrom {
		columns, rows := overview.DenseSize(now.Partitions)
		v.Dense = &denseView{q.To("/dense.png", "version", now.version), columns * overview.DenseSide, rows * overview.DenseSide, columns, rows, now.Partitions}
	}
	return v, nil
}

// fill draws the cells of v.Rows.
func (s *Server) fill(v *mapView, now sight) {
	brokers, logs := now.Columns(v.Rows), s.samples.get().Logs
	for _, id := range brokers {
		v.Columns = append(v.Columns, column{id, now.Down(id)})
	}
	v.Compact = len(brokers) > wideUpTo
	for _, r := range v.Rows {
		row := mapRow{r, v.Partition(r.Name()), now.Cells(r, brokers, logs[r.Name()]), nil}
		for _, c := range row.Cells {
			row.Bar = cmp.Or(row.Bar, c.Bar)
		}
		v.HasBars = v.HasBars || row.Bar != nil
		v.Lines = append(v.Lines, row)
	}
}

func (s *Server) partitionsPage(q *request) (*page, error) {
	p := &page{Title: "Partitions", Section: "partitions", template: "partitions"}
	return p, s.look(q, func(now sight) (err error) {
		p.view, err = s.mapView(q, now, "", pageRows)
		return err
	})
}

func (s *Server) densePicture(q *request) (*page, error) {
	var summary *overview.Summary
	if err := s.look(q, func(now sight) error { summary = now.Summary; return nil }); err != nil {
		return nil, err
	}
	q.w.Header().Set("Content-Type", "image/png")
	_ = (&png.Encoder{CompressionLevel: png.BestSpeed}).Encode(q.w, summary.Dense()) // the client is gone if this fails
	return nil, nil
}

// denseChoice leads from a square of the dense map to its partition.
func (s *Server) denseChoice(q *request) (*page, error) {
	var tp kafka.TopicPartition
	err := s.look(q, func(now sight) error {
		n, err := strconv.Atoi(q.PathValue("index"))
		var ok bool
		if tp, ok = overview.Nth(now.cluster, n); err != nil || !ok {
			return notFound("the map has no such square; it has %d", now.Partitions)
		}
		return nil
	})
	if err == nil {
		http.Redirect(q.w, q.Request, q.Partition(tp), http.StatusSeeOther)
	}
	return nil, err
}
