package requestfault

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/spelling"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// The operations of a Request.
const (
	OpFail  = "fail-request"
	OpDelay = "delay-request"
	OpLose  = "lose-answer"
	OpKill  = "kill-at-request"
	OpClear = "clear-requests"
)

// Ops lists the operations, each with what it does.
var Ops = []struct{ Op, Does string }{
	{OpFail, "answer clients' requests with an error"},
	{OpDelay, "make clients' requests wait"},
	{OpLose, "carry out clients' requests, then close the connection"},
	{OpKill, "kill the broker at a request that no follower has yet"},
	{OpClear, "end the faults on clients' requests"},
}

// IsOp reports whether op is one of Ops.
func IsOp(op string) bool {
	return slices.ContainsFunc(Ops, func(o struct{ Op, Does string }) bool { return o.Op == op })
}

// Request sets or clears a fault. Its JSON form is what the admin port takes. With OpClear, the
// fields that aim or name a fault select the faults that were set with the same values.
type Request struct {
	Op      string          `json:"op"`
	Broker  *kafka.BrokerID `json:"broker,omitempty"` // nil means all
	API     string          `json:"api,omitempty"`    // or "all"
	Topic   string          `json:"topic,omitempty"`  // empty means all
	Error   string          `json:"error,omitempty"`
	DelayMS int64           `json:"delay_ms,omitempty"`
	Times   *int            `json:"times,omitempty"` // nil means until cleared, but 1 for OpKill
	// Applied brings about the state that Error reports. nil means true if the error reports that the
	// request was carried out, unless Overtake is set. Otherwise nil is like false, but may get a Warning.
	Applied *bool `json:"applied,omitempty"`
	// Overtake lets a producer's later batches pass the one that has failed.
	Overtake bool `json:"overtake,omitempty"`
	// NewTopic accepts a Topic that does not exist yet. Otherwise that is taken for a typing error.
	NewTopic bool `json:"new_topic,omitempty"`

	// Each of these limits the fault, unless it is empty. Partitions are written as orders-0.
	Partitions      []string `json:"partitions,omitempty"`
	Group           string   `json:"group,omitempty"`
	TransactionalID string   `json:"transactional_id,omitempty"`
	ClientID        string   `json:"client_id,omitempty"`
	// Skip is the number of matching requests that pass before the fault acts.
	Skip int `json:"skip,omitempty"`
	// Name tells the fault from others on its API when a test asks for its hits.
	Name string `json:"name,omitempty"`

	id Mark // once it has been set
}

// ID returns the number of a fault that Set.Apply has returned, or 0 for OpClear.
func (r Request) ID() Mark { return r.id }

// Response is the admin port's answer to a Request.
type Response struct {
	Broker  *kafka.BrokerID `json:"broker,omitempty"`
	Op      string          `json:"op"`
	ID      Mark            `json:"id,omitempty"`      // of a new fault in a fixture, as in its Warning
	Message string          `json:"message,omitempty"` // what was set or cleared
	Warning string          `json:"warning,omitempty"`
	Error   string          `json:"error,omitempty"` // why the Request was refused
}

// maxDelay is far beyond any client's timeout.
const maxDelay = 24 * time.Hour

// maxName keeps a name short enough for a URL and a sentence.
const maxName = 100

// Check returns an error if r is invalid in every cluster.
func (r Request) Check() error {
	_, err := r.parse()
	return err
}

// NeedsTopic reports whether r names a topic that must exist. It need not if it is yet to be created,
// or if its faults are cleared after its deletion.
func (r Request) NeedsTopic() bool {
	key, _ := parseAPI(r.API) // Check reports the error
	return r.Topic != "" && !r.NewTopic && r.Op != OpClear && key != kmsg.CreateTopics
}

// NeededPartitions returns the partitions of r that must exist, for the reasons of NeedsTopic.
func (r Request) NeededPartitions() []kafka.TopicPartition {
	s, err := r.parseScope() // Check reports the error
	if err != nil || r.NewTopic || r.Op == OpClear {
		return nil
	}
	return s.partitions
}

// fault is a valid Request, with names in Kafka's spelling. Times and Skip count down.
type fault struct {
	Request
	key   kmsg.Key
	code  kafka.ErrorCode
	scope scope

	original Request // as it was set
	hits     int
	cleared  bool
	counted  bool // a test has asked for its hits
	refunded bool // it has matched a request for which its effect was impossible
	seen     seen
}

func (r Request) parse() (f fault, err error) {
	switch {
	case !IsOp(r.Op):
		return f, fmt.Errorf("%q is not an operation on clients' requests", r.Op)
	case r.Error != "" && r.Op != OpFail:
		return f, fmt.Errorf("%s takes no error; leave it out, or use %s", r.Op, OpFail)
	case r.Applied != nil && r.Op != OpFail:
		return f, fmt.Errorf("applied is for %s only; leave it out", OpFail)
	case r.Overtake && r.Op != OpFail:
		return f, fmt.Errorf("overtake is for %s only; leave it out", OpFail)
	case r.Overtake && r.applied():
		return f, errors.New("with applied, no batch is left to overtake; leave out applied or overtake")
	case r.DelayMS != 0 && r.Op != OpDelay:
		return f, fmt.Errorf("%s takes no delay; leave it out, or also set %s", r.Op, OpDelay)
	case r.Op == OpDelay && (r.DelayMS < 1 || r.DelayMS > maxDelay.Milliseconds()):
		return f, fmt.Errorf("%s needs a delay from 1 ms to 24 hours, not %d ms", r.Op, r.DelayMS)
	case r.Times != nil && r.Op == OpClear:
		return f, fmt.Errorf("%s takes no times; leave it out", r.Op)
	case r.Times != nil && *r.Times < 1:
		return f, fmt.Errorf("times is %d; give at least 1, or leave it out", *r.Times) // what that means differs between the callers
	case r.Skip != 0 && r.Op == OpClear:
		return f, fmt.Errorf("%s takes no skip; leave it out", r.Op)
	case r.Skip < 0:
		return f, fmt.Errorf("skip is %d; give the number of requests that pass first, or leave it out", r.Skip)
	case r.Name != "" && (kafka.ValidTopicName(r.Name) != "" || len(r.Name) > maxName):
		return f, fmt.Errorf("%.200q cannot name a fault; give up to %d letters, digits, dots, dashes and underscores", r.Name, maxName)
	case r.API == "" && r.Op != OpClear:
		return f, fmt.Errorf("%s needs an api: the name of a request, such as Produce or Fetch", r.Op)
	}
	if err := r.checkLengths(); err != nil {
		return f, err
	}
	f.Request = r.clone()
	if r.Op == OpKill && r.Times == nil { // a client's retries would kill every broker
		f.Times = new(1)
	}
	if f.scope, err = r.parseScope(); err != nil || r.API == "" {
		return f, err
	}
	if f.key, err = parseAPI(r.API); err != nil {
		return f, err
	}
	f.API = APIName(f.key)
	if err := f.checkAim(); err != nil || r.Op != OpFail {
		return f, err
	}
	if f.key == allKeys {
		return f, fmt.Errorf("no error suits every kind of request; name one api, or use %s or %s", OpDelay, OpLose)
	}
	if f.code, err = parseError(r.Error); err != nil {
		return f, err
	}
	f.Error = f.code.String()
	if f.scope.topics() != nil && f.key == kmsg.Fetch && IsSessionError(f.code) {
		return f, fmt.Errorf("%s is about a whole fetch session; leave the topic or partition out", f.Error)
	}
	if r.Overtake && f.key != kmsg.Produce {
		return f, fmt.Errorf("overtake is about the batches of Produce, not about %s; leave it out", f.API)
	}
	f.defaultApplied()
	return f, f.checkApplied()
}

func (r Request) clone() Request {
	if r.Broker != nil {
		r.Broker = new(*r.Broker)
	}
	if r.Times != nil {
		r.Times = new(*r.Times)
	}
	if r.Applied != nil {
		r.Applied = new(*r.Applied)
	}
	r.Partitions = slices.Clone(r.Partitions)
	return r
}

func parseError(name string) (kafka.ErrorCode, error) {
	if name == "" {
		return 0, errors.New(OpFail + " needs an error: one of Kafka's names, such as NOT_ENOUGH_REPLICAS")
	}
	if spelling.Letters(name) == "notleaderforpartition" { // its name before Kafka 2.6, and in many clients
		return kafka.NotLeaderOrFollower, nil
	}
	var names []string
	for code := kafka.UnknownServerError; code < math.MaxUint8; code++ {
		if code == kafka.NoError || strings.HasPrefix(code.String(), "ErrorCode(") { // it has no name
			continue
		}
		if spelling.Letters(code.String()) == spelling.Letters(name) {
			return code, nil
		}
		names = append(names, code.String())
	}
	return 0, fmt.Errorf("unknown error %q; %s", name, suggest(name, names, "give one of Kafka's names, such as NOT_ENOUGH_REPLICAS"))
}

// String says what r does, such as "broker 2: the next Produce request fails with CORRUPT_MESSAGE".
func (r Request) String() string {
	where, what := "all brokers", "request"
	if r.Broker != nil {
		where = humanize.Broker(*r.Broker)
	}
	if r.API != "" && r.API != allAPIs {
		what = r.API + " request"
	}
	one := r.Times != nil && *r.Times == 1
	verb := func(singular, plural string) string {
		if one {
			return singular
		}
		return plural
	}
	switch what += verb("", "s"); {
	case one:
		what = "the next " + what
	case r.Times != nil:
		what = fmt.Sprintf("the next %d %s", *r.Times, what)
	}
	what += r.aimText()
	if r.Skip > 0 {
		what = fmt.Sprintf("after %d skipped, %s", r.Skip, what)
	}
	if r.Name != "" {
		where += " (" + r.Name + ")"
	}
	switch r.Op {
	case OpFail:
		how := ""
		if f, err := r.parse(); err == nil && f.applied() {
			how = " after " + f.state().text
		} else if r.Overtake {
			how = ", and later batches may overtake"
		}
		return fmt.Sprintf("%s: %s %s with %s%s", where, what, verb("fails", "fail"), r.Error, how)
	case OpDelay:
		return fmt.Sprintf("%s: %s %s %v", where, what, verb("waits", "wait"), time.Duration(r.DelayMS)*time.Millisecond)
	case OpKill:
		return fmt.Sprintf("%s: %s %s", where, what, verb("kills its broker", "kill their brokers"))
	case OpLose:
		return fmt.Sprintf("%s: %s %s carried out, but not answered", where, what, verb("is", "are"))
	}
	return fmt.Sprintf("%s: faults on %s cleared", where, what)
}
