package dashboard

import (
	"fmt"
	"maps"
	"net/url"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// links makes the addresses of pages. In a record they stay at the same moment.
type links struct {
	at      string
	record  bool
	follow  string     // the partition that the page of an event is to draw, or ""
	filters url.Values // of the timeline; the page of an event keeps them for the way back
}

// following returns links whose pages of events draw a partition.
func (l links) following(partition string) links {
	l.follow = partition
	return l
}

// within is following for a scope, if that is one partition.
func (l links) within(s timeline.Scope) links {
	if s.Partition == nil {
		return l
	}
	return l.following(kafka.TopicPartition{Topic: s.Topic, Partition: *s.Partition}.String())
}

// To returns a path with pairs of parameter and value. Those with an empty value are left out.
func (l links) To(path string, pairs ...any) string { return l.with(path, url.Values{}, pairs...) }

func (l links) with(path string, given url.Values, pairs ...any) string {
	query := url.Values{}
	maps.Copy(query, given)
	query.Del("step")
	query.Set("at", l.at)
	for i := 0; i+1 < len(pairs); i += 2 {
		query.Set(fmt.Sprint(pairs[i]), fmt.Sprint(pairs[i+1]))
	}
	maps.DeleteFunc(query, func(_ string, values []string) bool { return values[0] == "" })
	return (&url.URL{Path: path, RawQuery: query.Encode()}).String()
}

// At returns the moment of a record, for forms, or "".
func (l links) At() string { return l.at }

// Partition returns the page of a partition such as orders-0.
func (l links) Partition(name any) string { return l.To("/partition/" + fmt.Sprint(name)) }

// TopicPage returns the page of a topic.
func (l links) TopicPage(name string) string { return l.To("/topic/" + name) }

// EventPage returns the page of an event. In a record, that goes to its moment.
func (l links) EventPage(seq uint64) string {
	if l.record {
		l.at = fmt.Sprint(seq)
	}
	return l.with(fmt.Sprint("/timeline/", seq), l.filters, "follow", l.follow)
}

// TimelinePage is To for the timeline, with the filters that the reader has set there.
func (l links) TimelinePage(pairs ...any) string { return l.with("/timeline", l.filters, pairs...) }

// Present returns the first page, with the drawing of the same partition.
func (l links) Present() string { return l.To("/", "follow", l.follow) }

// Rewind returns the page of the cluster after an event of a record, or "".
func (l links) Rewind(seq uint64) string {
	if !l.record {
		return ""
	}
	return l.To("/", "at", seq)
}

// Znode returns the page of a znode.
func (l links) Znode(path string) string { return l.To("/znodes/" + strings.TrimPrefix(path, "/")) }

// same returns the address of the request with some parameters replaced.
func (q *request) same(pairs ...any) string { return q.with(q.URL.Path, q.query, pairs...) }

// parameters returns those of the named parameters that have a value.
func (q *request) parameters(names ...string) url.Values {
	given := url.Values{}
	for _, name := range names {
		if value := q.query.Get(name); value != "" {
			given.Set(name, value)
		}
	}
	return given
}
