package access

import (
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/admin/authorizer"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Node is what the checks need to know of the node that serves a request.
type Node struct {
	// TopicNames returns the name of each topic, or "" if it does not exist.
	TopicNames func([]events.TopicRef) ([]string, error)
	// Active reports whether the node is the active controller. It is needed only for
	// requests that only the controller serves.
	Active func() (bool, error)
	// AutoCreate is auto.create.topics.enable.
	AutoCreate bool
	// UsesFetcher declares that the handler of Fetch authorizes its partitions with a Fetcher.
	UsesFetcher bool
	// ConsumerProtocol declares that the node coordinates groups of KIP-848.
	ConsumerProtocol bool
}

var (
	// ErrControlDenied means that a control request must be answered with CLUSTER_AUTHORIZATION_FAILED.
	ErrControlDenied = errors.New("the control request is not authorized")
	errUnanswered    = errors.New("a Produce request with acks=0 is not authorized")
)

// Check authorizes r. If both results are nil, the caller serves r, from which rows may have been
// removed. Otherwise it sends the response or, after an error other than ErrControlDenied,
// closes the connection.
func Check(a *authorizer.Authorizer, r *wire.Request, node Node) (kmsg.Response, error) {
	rule, ok := rules[kmsg.Key(r.Key)]
	if !ok {
		return nil, fmt.Errorf("%s has no rule for authorization", kmsg.NameForKey(r.Key))
	}
	if resp := CheckEnvelope(a, r); resp != nil {
		return resp, nil
	}
	c := &check{rights: rightsOf(a, kmsg.Key(r.Key), r.Principal, r.Remote), r: r, node: node}
	rule(c)
	if c.err != nil {
		return nil, c.err
	}
	return c.response, nil
}

// CheckEnvelope returns a refusal if r came in an Envelope whose sender may not speak for
// other principals. Check includes it.
func CheckEnvelope(a *authorizer.Authorizer, r *wire.Request) kmsg.Response {
	if !r.Forwarded {
		return nil
	}
	sender := rightsOf(a, kmsg.Envelope, r.Forwarder, r.ForwarderAddr)
	if why := sender.need(clusterAction, cluster); why != granted {
		return &kmsg.EnvelopeResponse{ErrorCode: int16(why.Error)}
	}
	return nil
}

// check is the authorization of one request. Once it has a response or an error, further
// steps do nothing.
type check struct {
	rights
	r    *wire.Request
	node Node
	// controllerFirst means that NOT_CONTROLLER takes precedence over a denial.
	controllerFirst bool

	response kmsg.Response
	err      error
}

func (c *check) done() bool { return c.response != nil || c.err != nil }

// require refuses the whole request unless the client may perform op on res.
func (c *check) require(op kmsg.ACLOperation, res resource) {
	if c.done() {
		return
	}
	if why := c.need(op, res); why != granted && !c.redirect() {
		c.response = apierror.All(c.r.Kafka, why)
	}
}

// redirect answers NOT_CONTROLLER where that takes precedence, and reports whether c is done.
func (c *check) redirect() bool {
	if !c.controllerFirst {
		return false
	}
	switch active, err := c.node.Active(); {
	case err != nil:
		c.err = err
	case active:
	case c.r.Forwarded:
		c.response = &kmsg.EnvelopeResponse{ErrorCode: int16(kafka.NotController)}
	default:
		c.response = apierror.All(c.r.Kafka, apierror.NotController)
	}
	return c.done()
}

// topicNames returns the names of those topics that exist.
func (c *check) topicNames(refs []events.TopicRef) map[events.TopicRef]string {
	if len(refs) == 0 || c.done() {
		return nil
	}
	var names []string
	names, c.err = c.node.TopicNames(refs)
	found := make(map[events.TopicRef]string, len(names))
	for i, name := range names {
		found[refs[i]] = name
	}
	return found
}

// strip removes the rows that judge refuses from rows, which is a field of the request, and
// adds them to the response with their errors. It reports whether it removed any.
func strip[Row any](c *check, rows *[]Row, judge func(*Row) events.RowError) bool {
	if c.done() {
		return false
	}
	var kept []Row
	var reasons []events.RowError
	var refused map[events.RowError][]Row // nil in the usual case, which allocates nothing
	for i := range *rows {
		row := &(*rows)[i]
		why := judge(row)
		switch {
		case why == granted && refused == nil:
			continue
		case why == granted:
			kept = append(kept, *row)
			continue
		case refused == nil:
			// kept must not be nil, which in many requests means all.
			kept, refused = append([]Row{}, (*rows)[:i]...), map[events.RowError][]Row{}
		}
		if !slices.Contains(reasons, why) {
			reasons = append(reasons, why)
		}
		refused[why] = append(refused[why], *row)
	}
	if refused == nil || c.redirect() {
		return false
	}
	for _, why := range reasons {
		*rows = refused[why]
		more := apierror.Rows(c.r.Kafka, why)
		c.r.Amend(func(resp kmsg.Response) { apierror.AppendRows(resp, more) })
	}
	*rows = kept
	return true
}

// filter is like strip, but answers the request if no row is left for the handler.
func filter[Row any](c *check, rows *[]Row, judge func(*Row) events.RowError) {
	if strip(c, rows, judge) && len(*rows) == 0 {
		c.response = c.r.Kafka.ResponseKind()
	}
}

// filterTopics requires op on the topic of each row. Row must have the string field Topic.
func filterTopics[Row any](c *check, op kmsg.ACLOperation, rows *[]Row) {
	filter(c, rows, func(row *Row) events.RowError {
		return c.need(op, topic(reflect.ValueOf(row).Elem().FieldByName("Topic").Interface().(string)))
	})
}

// amend edits the response. It runs before the rows of any earlier strip are added.
func amend[R kmsg.Response](c *check, edit func(R)) {
	c.r.Amend(func(resp kmsg.Response) { edit(resp.(R)) })
}
