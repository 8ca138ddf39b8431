package wire

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A row may take one byte in a request and a hundred or more until it is answered, so limits on
// bytes do not bound memory. Rows are counted before a request is decoded.
const (
	maxRows = 1_200_000 // a million partitions in 50 000 topics
	// outerRows is what an element of an outermost array counts: a topic, a group or a resource
	// costs more than a partition.
	outerRows = 4
	// nameBytes of a name make each row below it count once more, since handlers copy the name
	// into keys and records. Legal topic names are shorter.
	nameBytes = 256

	uncounted = 4 << 10  // bytes of a body that cannot have too many rows
	fewRows   = 64 << 10 // need no reservation

	// maxRepeats limits the rows that repeat an earlier one, where a row's answer can be large.
	maxRepeats = 100
)

var (
	errTooManyRows = fmt.Errorf("it has more than %d rows, where a partition counts as one and a topic, group or resource as %d: divide it into several requests",
		maxRows, outerRows)
	errRepeats = fmt.Errorf("more than %d of its rows repeat an earlier one: name each resource, group, transactional id or partition once", maxRepeats)
)

// countRows returns the rows in the body of req, or an error if they are too many or the body is
// malformed. It allocates nothing.
func countRows(req kmsg.Request, body []byte) (int, error) {
	if len(body) <= uncounted {
		return 0, nil
	}
	r := reader{b: body, flexible: req.IsFlexible()}
	r.skip(layoutOf(req.Key(), req.GetVersion()), outerRows, 0)
	return r.rows, r.err
}

// skip reads past a value and counts its rows. An element of an array in it counts as weight, plus
// extra for the long names above it. It returns the length of a string, and otherwise 0.
func (r *reader) skip(l *layout, weight, extra int) int {
	switch l.form {
	case fixedForm:
		r.take(l.size)
	case bytesForm:
		r.take(max(r.length(false), 0))
	case stringForm:
		return len(r.take(max(r.length(true), 0)))
	case optionalForm:
		if r.int8() != -1 {
			r.skip(&l.parts[0], weight, extra)
		}
	case arrayForm:
		n := max(r.length(false), 0)
		if n > len(r.b) {
			r.fail(errShort)
		} else if !l.detail {
			r.count(n, weight+extra)
		}
		for ; n > 0 && r.err == nil; n-- {
			r.skip(&l.parts[0], 1, extra)
		}
	case structForm:
		for i := range l.parts {
			extra += r.skip(&l.parts[i], weight, extra) / nameBytes
		}
		// Tagged fields are rare and short, but kmsg keeps each in a map, and one may hold further rows.
		before := len(r.b)
		r.tags()
		if tagged := before - len(r.b); tagged > 1 {
			r.count(tagged, 1)
		}
	}
	return 0
}

// count adds n rows that each count as weight. It returns n, or fails and returns 0 beyond the limit.
func (r *reader) count(n, weight int) int {
	if n > (maxRows-r.rows)/weight {
		r.fail(errTooManyRows)
		return 0
	}
	r.rows += n * weight
	return n
}

// rowArray is like array for elements that count as one row each.
func (r *reader) rowArray(size int) int { return r.count(r.array(size), 1) }

// checkRepeats refuses a request that asks for the same large answer over and over. Metadata needs
// no check, because its answer has each topic once.
func checkRepeats(req kmsg.Request) error {
	type row struct {
		name   string
		number int32
		group  string
	}
	var rows []row
	switch req := req.(type) {
	case *kmsg.DescribeConfigsRequest:
		for _, r := range req.Resources {
			rows = append(rows, row{name: canonicalName(r), number: int32(r.ResourceType)})
		}
	case *kmsg.DescribeGroupsRequest:
		for _, group := range req.Groups {
			rows = append(rows, row{name: group})
		}
	case *kmsg.ConsumerGroupDescribeRequest:
		for _, group := range req.Groups {
			rows = append(rows, row{name: group})
		}
	case *kmsg.OffsetFetchRequest:
		// Each offset may have 4 KiB of metadata.
		for _, t := range req.Topics {
			for _, p := range t.Partitions {
				rows = append(rows, row{name: t.Topic, number: p})
			}
		}
		for _, g := range req.Groups {
			if g.Topics == nil { // all offsets of the group
				rows = append(rows, row{group: g.Group})
			}
			for _, t := range g.Topics {
				for _, p := range t.Partitions {
					rows = append(rows, row{t.Topic, p, g.Group})
				}
			}
		}
	case *kmsg.DescribeTransactionsRequest:
		for _, id := range req.TransactionalIDs {
			rows = append(rows, row{name: id})
		}
	case *kmsg.DescribeProducersRequest:
		for _, t := range req.Topics {
			for _, p := range t.Partitions {
				rows = append(rows, row{name: t.Topic, number: p})
			}
		}
	}
	if len(rows) <= maxRepeats {
		return nil
	}
	distinct := map[row]struct{}{}
	for i, r := range rows {
		distinct[r] = struct{}{}
		if i+1-len(distinct) > maxRepeats {
			return errRepeats
		}
	}
	return nil
}

// canonicalName returns a resource's name without the sign and zeros that may precede a broker's id.
func canonicalName(r kmsg.DescribeConfigsRequestResource) string {
	if r.ResourceType == kmsg.ConfigResourceTypeTopic {
		return r.ResourceName
	}
	return strings.TrimLeft(r.ResourceName, "+-0")
}
