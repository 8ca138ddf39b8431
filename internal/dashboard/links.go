package dashboard

import (
	"cmp"
	"fmt"
	"maps"
	"net/url"
	"strings"
)

// links makes the addresses of pages. In a record they stay at the same moment.
type links struct {
	at     string
	record bool
}

// To returns a path with pairs of parameter and value. Those with an empty value are left out.
func (l links) To(path string, pairs ...any) string { return l.with(path, url.Values{}, pairs...) }

func (l links) with(path string, query url.Values, pairs ...any) string {
	query = maps.Clone(query)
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
	return cmp.Or(l.rewind(fmt.Sprint("/timeline/", seq), seq), fmt.Sprint("/timeline/", seq))
}

// Rewind returns the page of the cluster after an event of a record, or "".
func (l links) Rewind(seq uint64) string { return l.rewind("/", seq) }

func (l links) rewind(path string, seq uint64) string {
	if !l.record {
		return ""
	}
	return l.To(path, "at", seq)
}

// Znode returns the page of a znode.
func (l links) Znode(path string) string { return l.To("/znodes/" + strings.TrimPrefix(path, "/")) }

// same returns the address of the request with some parameters replaced.
func (q *request) same(pairs ...any) string { return q.with(q.URL.Path, q.query, pairs...) }
