package rehearsal

import (
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tools/spread"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Report is the result of a rehearsal (docs/diagnose.md#the-report).
type Report struct {
	report.Header
	Says    string       `json:"says"` // the answer, followed by the limits
	Assumed []Assumption `json:"assumed"`

	Predicted map[string]string            `json:"predicted"` // error codes, by partition or topic
	Moves     map[string]*Move             `json:"moves"`     // the partitions that change
	Offline   []string                     `json:"offline"`   // partitions that had a leader, and have none at the end
	Destroys  map[string]Loss              `json:"destroys"`  // by partition
	Windows   []*Window                    `json:"windows"`
	Stuck     []Stuck                      `json:"stuck"`
	Requests  map[kafka.BrokerID]*Requests `json:"requests"`
	Writes    map[string]int               `json:"writes"` // by kind of znode
	Copy      Copy                         `json:"copy"`
	Spread    spread.Table                 `json:"spread,omitempty"`    // of the topics that a plan names
	Remaining spread.Remaining             `json:"remaining,omitempty"` // other topics' partitions on brokers that a plan empties
	Steps     int                          `json:"steps"`               // how many events the controller handled
	Takeover  Takeover                     `json:"takeover"`            // a running controller would not make these changes

	StepList  []Step  `json:"step_list,omitempty"`  // with --steps
	WriteList []Write `json:"write_list,omitempty"` // with --writes

	// After is the tree at the end. It is nil if no controller ran or the
	// rehearsal was interrupted.
	After *zkmeta.Tree `json:"-"`

	// Cluster is the tree before the change, decoded.
	Cluster *zkmeta.Cluster `json:"-"`

	answer     string
	carriedOut bool // the plan asks for the replicas that its partitions have
	dirMoves   dirMoves
	route      string // how a plan was submitted; see Route
	limits     []string
	notEmpty   spread.Remaining // Remaining, and the brokers that keep partitions which may be newer than the plan
}

func newReport(c *zkmeta.Cluster) *Report {
	return &Report{
		Header: report.NewHeader("rehearse", c), Cluster: c, Assumed: []Assumption{},
		Predicted: map[string]string{}, Moves: map[string]*Move{}, Offline: []string{}, Destroys: map[string]Loss{},
		Windows: []*Window{}, Stuck: []Stuck{},
		Requests: map[kafka.BrokerID]*Requests{}, Writes: map[string]int{},
		Takeover: Takeover{Writes: map[string]int{}, Moves: map[string]*Move{}},
	}
}

// Unread returns the report for a source that could not be read.
func Unread(source report.Source, exit report.Exit, why error) *Report {
	r := newReport(new(zkmeta.Cluster))
	r.Source, r.Exit, r.Complete, r.Accepted = source, exit, false, new(false)
	r.answer = "not rehearsed: " + why.Error()
	r.Says = r.answer
	return r
}

// Assumption is a setting of the brokers that the result depends on.
type Assumption struct {
	Key    string `json:"key"`
	Value  string `json:"value"`
	From   string `json:"from"`
	Topics int    `json:"overriding_topics,omitempty"` // how many set their own value
}

// Move is what becomes of a partition. A missing leader or replica is -1.
type Move struct {
	Add             []kafka.BrokerID `json:"add"`
	Remove          []kafka.BrokerID `json:"remove"`
	Replicas        []kafka.BrokerID `json:"replicas"`
	PreferredBefore kafka.BrokerID   `json:"preferred_before"`
	PreferredAfter  kafka.BrokerID   `json:"preferred_after"`
	LeaderBefore    kafka.BrokerID   `json:"leader_before"`
	LeaderAfter     kafka.BrokerID   `json:"leader_after"`
	ISRAfter        []kafka.BrokerID `json:"isr_after"`
	LeaderEpochs    int32            `json:"leader_epochs"` // how often it was raised

	partition kafka.TopicPartition
	onlyEpoch bool // it already matched the plan, and nothing but its leader epoch changes
}

// Loss is the way in which a partition loses records.
type Loss string

const (
	Deleted   Loss = "deleted"   // with its topic
	Erased    Loss = "erased"    // an empty replica leads
	Truncated Loss = "truncated" // a replica from outside the ISR leads
	Expired   Loss = "expired"   // a new setting may remove old records
)

// The values of Window.What.
const (
	Leaderless  = "leaderless"
	UnderMinISR = "under-min-isr"
)

// Window is a range of steps during which a partition refuses writes.
type Window struct {
	Partition string  `json:"partition"`
	What      string  `json:"what"`
	From      int     `json:"from"`
	Steps     int     `json:"steps"`
	Ends      *string `json:"ends"` // the event that ends it; nil if none does
}

// Stuck is a move, deletion or election that does not end.
type Stuck struct {
	About    string           `json:"about"`
	WaitsFor []kafka.BrokerID `json:"waits_for"`
	Why      string           `json:"why"`
}

// Requests counts what the controller sends to one broker.
type Requests struct {
	LeaderAndISR   int `json:"LeaderAndIsr"`
	UpdateMetadata int `json:"UpdateMetadata"`
	StopReplica    int `json:"StopReplica"`
	Partitions     int `json:"partitions"` // rows in all of them
}

// Copy is the data that new replicas fetch from their leaders.
type Copy struct {
	Replicas int                      `json:"replicas"`
	Bytes    *int64                   `json:"bytes,omitempty"` // needs the replicas' sizes
	In       map[kafka.BrokerID]int64 `json:"in,omitempty"`
	Out      map[kafka.BrokerID]int64 `json:"out,omitempty"`
	Seconds  *float64                 `json:"seconds,omitempty"` // needs sizes and --throttle

	throttle int64
}

// Takeover is what the election on the copy changed.
type Takeover struct {
	Writes map[string]int   `json:"writes"`
	Moves  map[string]*Move `json:"moves"`
}

// Step is one event that the controller handled. Steps are numbered from 1.
type Step struct {
	Step     int            `json:"step"`
	Event    string         `json:"event"`
	Cause    string         `json:"cause"`
	Writes   int            `json:"writes"`
	Requests int            `json:"requests"`
	Leaders  []LeaderChange `json:"leaders,omitempty"`
}

// LeaderChange is a change of the leader in a state znode.
type LeaderChange struct {
	Partition string         `json:"partition"`
	From      kafka.BrokerID `json:"from"`
	To        kafka.BrokerID `json:"to"`
}

// Write is a successful write during a step, or by a tool or broker after it.
type Write struct {
	Step int    `json:"step"`
	Op   string `json:"op"`
	Path string `json:"path"`
	Data string `json:"data,omitempty"` // omitted below /config
}
