package overview

import (
	"bytes"
	"cmp"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Row is one partition. Its JSON has the names of "topics describe -o json".
type Row struct {
	Topic     string           `json:"topic"`
	Partition int32            `json:"partition"`
	Leader    kafka.BrokerID   `json:"leader"`
	Replicas  []kafka.BrokerID `json:"replicas"`
	ISR       []kafka.BrokerID `json:"isr"`
	Adding    []kafka.BrokerID `json:"adding,omitempty"`
	Removing  []kafka.BrokerID `json:"removing,omitempty"`
	Epoch     int32            `json:"leader_epoch"`
	MinISR    int              `json:"min_isr"` // 0 if unknown
	Condition Condition        `json:"condition"`
	Error     string           `json:"error,omitempty"`
	Mtime     int64            `json:"-"` // of the state znode, in milliseconds; 0 if unknown
}

// Name returns the row's partition.
func (r Row) Name() kafka.TopicPartition {
	return kafka.TopicPartition{Topic: r.Topic, Partition: r.Partition}
}

// Query selects a page of rows. Zero fields select everything.
type Query struct {
	Filter      string // part of the name, such as "ders-1"; case is ignored
	Topic       string
	Broker      *kafka.BrokerID // it has a replica
	Condition   *Condition      // it need not be the one that is shown
	NoInternal  bool            // see report.Internal
	UnwellFirst bool
	After       Cursor
	Limit       int
}

// Cursor is a place in the order of rows. It stays valid when partitions come and go.
type Cursor struct {
	condition Condition
	partition kafka.TopicPartition
}

// ParseCursor reads Page.Next, a partition's name, or "" for the beginning.
func ParseCursor(text string) (c Cursor, err error) {
	if text == "" {
		return c, nil
	}
	known := true
	if name, rest, ok := strings.Cut(text, "/"); ok { // no topic has a slash in its name
		c.condition, known = ParseCondition(name)
		text = rest
	}
	dash := strings.LastIndexByte(text, '-') // not ParseTopicPartition: a tree may have illegal names
	number, err := strconv.ParseInt(text[dash+1:], 10, 32)
	if dash < 1 || err != nil || !known {
		return Cursor{}, errors.New(`give "next" of the previous page, or a name such as orders-0`)
	}
	c.partition = kafka.TopicPartition{Topic: text[:dash], Partition: int32(number)}
	return c, nil
}

// ParseName reads a partition's name, even if Kafka does not allow that of its topic.
func ParseName(text string) (kafka.TopicPartition, bool) {
	c, err := ParseCursor(text)
	return c.partition, err == nil && text == c.partition.String()
}

// precedes reports whether the cursor comes before a partition of the given rank.
func (c Cursor) precedes(rank Condition, tp kafka.TopicPartition) bool {
	return c.partition.Topic == "" || cmp.Or(cmp.Compare(rank, c.condition), c.partition.Compare(tp)) < 0
}

// Page is the answer to a Query.
type Page struct {
	Rows     []Row  `json:"partitions"`
	Matching int    `json:"matching"`       // on all pages
	Skipped  int    `json:"skipped"`        // on earlier pages
	Next     string `json:"next,omitempty"` // the value of "after" for the next page, if there is one
	Previous string `json:"-"`              // the same for the previous page; "" if that is the first
}

// place is a partition of the cluster.
type place struct {
	topic     *zkmeta.Topic
	partition *zkmeta.Partition
	condition Condition
}

func (p place) name() kafka.TopicPartition {
	return kafka.TopicPartition{Topic: p.topic.Name, Partition: p.partition.Partition}
}

// cursorAt returns the text of the cursor that continues after a partition.
func (q Query) cursorAt(condition Condition, tp kafka.TopicPartition) string {
	if q.UnwellFirst {
		return condition.String() + "/" + tp.String()
	}
	return tp.String()
}

// Rows answers a query about the cluster that s was made from.
func (s *Summary) Rows(c *zkmeta.Cluster, q Query) Page {
	page := Page{Rows: []Row{}}
	var ranks [conditions][]place
	var skipped [conditions][]place // the last of each rank, enough for a page and the row before it
	s.matching(c, q, func(p place) {
		rank := Well
		if q.UnwellFirst {
			rank = p.condition
		}
		page.Matching++
		if !q.After.precedes(rank, p.name()) {
			page.Skipped++
			skipped[rank] = append(skipped[rank][max(len(skipped[rank])-q.Limit, 0):], p)
		} else if len(ranks[rank]) < q.Limit {
			ranks[rank] = append(ranks[rank], p)
		}
	})
	for _, places := range slices.Backward(ranks[:]) {
		for _, p := range places[:min(len(places), q.Limit-len(page.Rows))] {
			page.Rows = append(page.Rows, s.rowOf(c, p))
		}
	}
	if n := len(page.Rows); n > 0 && page.Skipped+n < page.Matching {
		page.Next = q.cursorAt(page.Rows[n-1].Condition, page.Rows[n-1].Name())
	}
	slices.Reverse(skipped[:])
	if earlier := slices.Concat(skipped[:]...); len(earlier) > q.Limit {
		p := earlier[len(earlier)-q.Limit-1]
		page.Previous = q.cursorAt(p.condition, p.name())
	}
	return page
}

func (s *Summary) matching(c *zkmeta.Cluster, q Query, found func(place)) {
	filter := []byte(strings.ToLower(q.Filter))
	var name []byte
	for i := range c.Topics {
		t := &c.Topics[i]
		own, sets := s.ofTopic(c, i), s.sets[s.starts[i]:]
		otherTopic := q.Topic != "" && q.Topic != t.Name
		if otherTopic || q.NoInternal && report.Internal(t.Name) {
			continue
		}
		name = slices.Grow(append(append(name[:0], strings.ToLower(t.Name)...), '-'), 11) // with room for any number
		whole := bytes.Contains(name, filter)
		for j := range t.Partitions {
			p := &t.Partitions[j]
			named := whole || bytes.Contains(strconv.AppendInt(name, int64(p.Partition), 10), filter)
			onBroker := q.Broker == nil || slices.Contains(p.Replicas, *q.Broker)
			inCondition := q.Condition == nil || sets[j].has(*q.Condition)
			if named && onBroker && inCondition {
				found(place{t, p, own[j]})
			}
		}
	}
}

// Row returns one partition of the cluster that s was made from.
func (s *Summary) Row(c *zkmeta.Cluster, tp kafka.TopicPartition) (Row, bool) {
	p := c.Partition(tp)
	if p == nil {
		return Row{}, false
	}
	t := c.Topic(tp.Topic)
	condition, _ := s.judge(c, t, p)
	return s.rowOf(c, place{t, p, condition}), true
}

// Nth returns the partition that has the given index in its topic or, if topic is "", in Summary.Each.
func Nth(c *zkmeta.Cluster, topic string, n int) (kafka.TopicPartition, bool) {
	for i := 0; i < len(c.Topics) && n >= 0; i++ {
		t := &c.Topics[i]
		if topic != "" && t.Name != topic {
			continue
		}
		if n < len(t.Partitions) {
			return kafka.TopicPartition{Topic: t.Name, Partition: t.Partitions[n].Partition}, true
		}
		n -= len(t.Partitions)
	}
	return kafka.TopicPartition{}, false
}

func (s *Summary) rowOf(c *zkmeta.Cluster, at place) Row {
	p, a := at.partition, s.znodes.Assignment(at.topic, at.partition)
	r := Row{Topic: at.topic.Name, Partition: p.Partition, Leader: p.Leader(), Replicas: p.Replicas, ISR: []kafka.BrokerID{},
		Adding: a.Adding, Removing: a.Removing, Epoch: -1, MinISR: s.minISR(c, at.topic, at.partition), Condition: at.condition}
	if p.State.Status == zkmeta.Present {
		r.ISR, r.Epoch, r.Mtime = append(r.ISR, p.State.Payload.ISR...), p.State.Payload.LeaderEpoch, p.State.Stat.Mtime
	} else if problem := c.Problem(zkpaths.PartitionStatePath(r.Name())); problem != nil {
		r.Error = problem.Err.Error()
	}
	return r
}
