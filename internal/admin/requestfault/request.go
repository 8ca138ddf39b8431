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
	OpClear = "clear-requests"
)

// Ops lists the operations, each with what it does.
var Ops = []struct{ Op, Does string }{
	{OpFail, "answer clients' requests with an error"},
	{OpDelay, "make clients' requests wait"},
	{OpLose, "carry out clients' requests, then close the connection"},
	{OpClear, "end the faults on clients' requests"},
}

// IsOp reports whether op is one of Ops.
func IsOp(op string) bool {
	return slices.ContainsFunc(Ops, func(o struct{ Op, Does string }) bool { return o.Op == op })
}

// Request sets or clears a fault. Its JSON form is what the admin port takes. With OpClear, the
// fields Broker, API and Topic select the faults that were set with the same values.
type Request struct {
	Op      string          `json:"op"`
	Broker  *kafka.BrokerID `json:"broker,omitempty"` // nil means all
	API     string          `json:"api,omitempty"`
	Topic   string          `json:"topic,omitempty"` // empty means all
	Error   string          `json:"error,omitempty"`
	DelayMS int64           `json:"delay_ms,omitempty"`
	Times   *int            `json:"times,omitempty"` // nil means until cleared
	// Applied brings about the state that Error reports. nil is like false, but may get a Warning.
	Applied *bool `json:"applied,omitempty"`
	// Overtake lets a producer's later batches pass the one that has failed.
	Overtake bool `json:"overtake,omitempty"`
	// NewTopic accepts a Topic that does not exist yet. Otherwise that is taken for a typing error.
	NewTopic bool `json:"new_topic,omitempty"`
}

// Response is the admin port's answer to a Request.
type Response struct {
	Broker  *kafka.BrokerID `json:"broker,omitempty"`
	Op      string          `json:"op"`
	Message string          `json:"message,omitempty"` // what was set or cleared
	Warning string          `json:"warning,omitempty"`
	Error   string          `json:"error,omitempty"` // why the Request was refused
}

// maxDelay is far beyond any client's timeout.
const maxDelay = 24 * time.Hour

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

// fault is a valid Request, with names in Kafka's spelling. Times counts down.
type fault struct {
	Request
	id   Mark
	key  kmsg.Key
	code kafka.ErrorCode
	hit  bool // it has acted on a request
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
	case r.NewTopic && kafka.ValidTopicName(r.Topic) != "":
		return f, fmt.Errorf("a new topic needs a valid name: %s", kafka.ValidTopicName(r.Topic))
	case r.Op == OpDelay && (r.DelayMS < 1 || r.DelayMS > maxDelay.Milliseconds()):
		return f, fmt.Errorf("%s needs a delay from 1 ms to 24 hours, not %d ms", r.Op, r.DelayMS)
	case r.Times != nil && r.Op == OpClear:
		return f, fmt.Errorf("%s takes no times; leave it out", r.Op)
	case r.Times != nil && *r.Times < 1:
		return f, fmt.Errorf("times is %d; give at least 1, or leave it out to keep the fault until %s", *r.Times, OpClear)
	case r.Topic != "" && kafka.ValidTopicName(r.Topic) != "":
		return f, fmt.Errorf("%q is not a topic's name; give one name, or leave it out to act on all topics", r.Topic)
	case r.API == "" && r.Op == OpClear:
		return fault{Request: r}, nil
	case r.API == "":
		return f, fmt.Errorf("%s needs an api: the name of a request, such as Produce or Fetch", r.Op)
	}
	f.Request = r.clone()
	if f.key, err = parseAPI(r.API); err != nil {
		return f, err
	}
	f.API = apiName(f.key)
	if r.Topic != "" && !slices.Contains(byTopic, f.key) {
		return f, fmt.Errorf("a fault on %s cannot be limited to a topic; leave the topic out", f.API)
	}
	if r.Op != OpFail {
		return f, nil
	}
	if f.code, err = parseError(r.Error); err != nil {
		return f, err
	}
	f.Error = f.code.String()
	if r.Topic != "" && f.key == kmsg.Fetch && IsSessionError(f.code) {
		return f, fmt.Errorf("%s is about a whole fetch session; leave the topic out", f.Error)
	}
	if r.Overtake && f.key != kmsg.Produce {
		return f, fmt.Errorf("overtake is about the batches of Produce, not about %s; leave it out", f.API)
	}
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
	if r.API != "" {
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
	if r.Topic != "" {
		what += " for " + r.Topic
	}
	switch r.Op {
	case OpFail:
		how := ""
		if f, err := r.parse(); err == nil && r.applied() {
			how = " after " + f.state().text
		} else if r.Overtake {
			how = ", and later batches may overtake"
		}
		return fmt.Sprintf("%s: %s %s with %s%s", where, what, verb("fails", "fail"), r.Error, how)
	case OpDelay:
		return fmt.Sprintf("%s: %s %s %v", where, what, verb("waits", "wait"), time.Duration(r.DelayMS)*time.Millisecond)
	case OpLose:
		return fmt.Sprintf("%s: %s %s carried out, but not answered", where, what, verb("is", "are"))
	}
	return fmt.Sprintf("%s: faults on %s cleared", where, what)
}
