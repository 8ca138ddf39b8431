package overview

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/inforce"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkhealth"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Summary is a cluster in figures. Its JSON has the names of "status -o json".
type Summary struct {
	Controller *Controller    `json:"controller"` // nil if there is none
	Epoch      *int32         `json:"controller_epoch"`
	Brokers    []Broker       `json:"brokers"` // registered ones, and those that only have replicas
	Topics     int            `json:"topics"`
	Partitions int            `json:"partitions"`
	Conditions map[string]int `json:"conditions"` // the number of partitions that are shown under each
	Unnotified []Unnotified   `json:"unnotified,omitempty"`

	counts       [conditions]int
	each         []Condition    // in the order of the cluster's topics and partitions
	sets         []conditionSet // in the same order
	internal     int            // partitions of internal topics
	starts       []int          // where each topic begins in each
	index        map[kafka.BrokerID]int
	znodes       *zkhealth.Cluster
	known        Knowledge
	correct      inforce.Correction
	files        map[kafka.BrokerID]map[string]string // the known keys of the brokers' files
	before37     map[kafka.BrokerID]bool              // brokers that are known to be older than Kafka 3.7
	noController bool                                 // as opposed to one that cannot be read
	problems     int
}

// Controller is the holder of /controller.
type Controller struct {
	ID    kafka.BrokerID `json:"id"`
	Since time.Time      `json:"since,omitzero"`
	KRaft bool           `json:"kraft,omitempty"`
}

// Broker is one broker with its share of the partitions.
type Broker struct {
	ID         kafka.BrokerID `json:"id"`
	Registered bool           `json:"registered"`
	Epoch      int64          `json:"epoch"`
	Rack       string         `json:"rack,omitempty"`
	Endpoints  []string       `json:"endpoints"`
	Leads      int            `json:"leads"`
	Replicas   int            `json:"replicas"`
	OutOfSync  int            `json:"out_of_sync"` // replicas that are not in their ISR
	LastInSync int            `json:"-"`           // partitions without a leader that wait for it
	Unreadable bool           `json:"-"`           // its registration
	Session    int64          `json:"-"`

	trace zkhealth.Trace
}

// Summarize counts what a cluster has. known may be nil. seen has brokers that are known to have run.
func Summarize(c *zkmeta.Cluster, known *Knowledge, seen ...kafka.BrokerID) *Summary {
	s := &Summary{Topics: len(c.Topics), Brokers: []Broker{}, index: map[kafka.BrokerID]int{}, Conditions: map[string]int{},
		noController: c.Controller.Status == zkmeta.Missing, problems: len(c.Problems), znodes: zkhealth.Of(c)}
	if _, listed := c.Children[zkpaths.BrokerIDs]; !listed { // an event log may not say which brokers are registered
		s.znodes.KnowsBrokers = false
	}
	if node := c.Controller.Payload; c.Controller.Status == zkmeta.Present {
		s.Controller = &Controller{ID: node.Broker, KRaft: node.KRaftEpoch >= 0}
		if node.Timestamp > 0 {
			s.Controller.Since = time.UnixMilli(node.Timestamp).UTC()
		}
	}
	if c.ControllerEpoch.Status == zkmeta.Present {
		s.Epoch = new(c.ControllerEpoch.Payload)
	}
	s.learn(c, known)
	for _, b := range c.Brokers {
		own := s.add(b.ID)
		own.Registered, own.Epoch, own.Rack, own.Session = true, b.Stat.Czxid, b.Payload.Rack, b.Stat.EphemeralOwner
		own.Unreadable = b.Status == zkmeta.Unusable
		for _, e := range b.Payload.Endpoints {
			own.Endpoints = append(own.Endpoints, zkpaths.FormatEndpoint(e))
		}
	}
	for i := range c.Topics {
		s.count(c, &c.Topics[i])
		s.Unnotified = append(s.Unnotified, s.UnnotifiedOf(c, &c.Topics[i])...)
	}
	s.Unnotified = addUp(s.Unnotified)
	slices.SortFunc(s.Brokers, func(a, b Broker) int { return cmp.Compare(a.ID, b.ID) })
	for i, b := range s.Brokers {
		s.index[b.ID] = i
		s.Brokers[i].trace = s.znodes.Trace(c, b.ID, seen)
	}
	s.Partitions = len(s.each)
	for c, n := range s.counts {
		s.Conditions[Condition(c).String()] = n
	}
	return s
}

func (s *Summary) broker(id kafka.BrokerID) *Broker {
	if i, ok := s.index[id]; ok {
		return &s.Brokers[i]
	}
	return nil
}

func (s *Summary) add(id kafka.BrokerID) *Broker {
	if b := s.broker(id); b != nil {
		return b
	}
	s.index[id], s.Brokers = len(s.Brokers), append(s.Brokers, Broker{ID: id, Epoch: -1, Endpoints: []string{}})
	return &s.Brokers[len(s.Brokers)-1]
}

func (s *Summary) count(c *zkmeta.Cluster, t *zkmeta.Topic) {
	s.starts = append(s.starts, len(s.each))
	if report.Internal(t.Name) {
		s.internal += len(t.Partitions)
	}
	for i := range t.Partitions {
		p := &t.Partitions[i]
		for _, id := range p.Replicas {
			b := s.add(id)
			b.Replicas++
			up := !s.down(id)
			upAndInSync := up && slices.Contains(p.State.Payload.ISR, id)
			if p.Leader() == id && up {
				b.Leads++
			} else if p.State.Status == zkmeta.Present && !t.Deleting && !upAndInSync {
				b.OutOfSync++
			}
		}
		condition, all := s.judge(c, t, p)
		s.each, s.sets = append(s.each, condition), append(s.sets, all)
		s.counts[condition]++
		for _, id := range p.Replicas {
			if s.lastInSync(id, condition, p.State.Payload.ISR) {
				s.broker(id).LastInSync++
			}
		}
	}
}

// Down reports whether a broker is known not to be registered.
func (s *Summary) Down(id kafka.BrokerID) bool { return s.down(id) }

// UserPartitions returns how many partitions are not of internal topics.
func (s *Summary) UserPartitions() int { return s.Partitions - s.internal }

// Each returns the condition of every partition, by topic and number. The caller must not change it.
func (s *Summary) Each() []Condition { return s.each }

// Health is the state of a cluster in one line.
type Health struct {
	Level string `json:"level"` // well, warning or error
	Says  string `json:"says"`  // the worst comes first
}

// Health puts the summary into words. findings are the doctor's, of which it counts those that the figures do not show.
// cutOff has the brokers that are known to run without ZooKeeper, whose znodes are those of dead ones.
func (s *Summary) Health(findings []report.Finding, cutOff ...kafka.BrokerID) Health {
	return s.health(findings, s.absences(cutOff, s.MayBeMistyped))
}

// HealthJSON is Health by the znodes alone, as the manual describes the JSON: it calls every id down that is not registered.
func (s *Summary) HealthJSON(findings []report.Finding) Health {
	return s.health(findings, s.absences(nil, func(kafka.BrokerID) bool { return false }))
}

func (s *Summary) health(findings []report.Finding, absent []string) Health {
	h, parts := Health{Level: "well"}, []string{}
	say := func(level string, n int, one, many string) {
		if n == 0 {
			return
		}
		if parts = append(parts, humanize.Plural(n, one, many)); h.Level == "well" {
			h.Level = level
		}
	}
	if s.noController {
		h.Level, parts = "error", append(parts, "there is no controller")
	}
	say("error", s.counts[Leaderless], "partition has no leader", "partitions have no leader")
	say("error", s.counts[UnderMinISR], "partition refuses writes with acks=all", "partitions refuse writes with acks=all")
	say("error", s.problems, "znode cannot be read", "znodes cannot be read")
	if len(absent) > 0 {
		if parts = append(parts, absent...); h.Level == "well" {
			h.Level = "warning"
		}
	}
	say("warning", s.counts[UnderReplicated], "partition is under-replicated", "partitions are under-replicated")
	if len(parts) == 0 {
		parts = append(parts, s.wellText())
		errors := slices.DeleteFunc(slices.Clone(findings), func(f report.Finding) bool { return f.Severity != report.Error })
		say("warning", len(errors), "finding needs attention", "findings need attention")
	}
	say("warning", s.unknownMinISRs(), "partition has an unknown min ISR", "partitions have an unknown min ISR")
	say("well", s.counts[Moving], "partition is being reassigned", "partitions are being reassigned")
	say("well", s.counts[Deleting], "partition is being deleted", "partitions are being deleted")
	h.Says = strings.Join(parts, "; ")
	return h
}

// absences says which brokers are down, which ids may be mistyped, and which are cut off.
func (s *Summary) absences(cutOff []kafka.BrokerID, mayBeMistyped func(kafka.BrokerID) bool) (parts []string) {
	var down, doubtful []kafka.BrokerID
	for _, b := range s.Brokers {
		switch {
		case !s.down(b.ID), slices.Contains(cutOff, b.ID):
		case mayBeMistyped(b.ID):
			doubtful = append(doubtful, b.ID)
		default:
			down = append(down, b.ID)
		}
	}
	if len(down) > 0 {
		parts = append(parts, brokersAre(down, Down.Words()))
	}
	if len(doubtful) > 0 {
		parts = append(parts, brokersAre(doubtful, Unregistered.Words()))
	}
	if len(cutOff) > 0 {
		parts = append(parts, brokersAre(cutOff, "cut off from ZooKeeper"))
	}
	return parts
}

func brokersAre(ids []kafka.BrokerID, what string) string {
	const mostNamed = 8
	switch n := len(ids); {
	case n == 1:
		return humanize.Broker(ids[0]) + " is " + what
	case n > mostNamed:
		return fmt.Sprintf("%d brokers are %s", n, what)
	}
	return humanize.Brokers(ids) + " are " + what
}

func (s *Summary) wellText() string {
	n := s.Partitions - s.counts[Deleting]
	switch {
	case n == 0 && s.Partitions > 0:
		return "only a deletion is left"
	case n == 0:
		return "there are no partitions yet"
	case n == 1:
		return "the only partition is led and in sync"
	}
	return fmt.Sprintf("all %d partitions are led and in sync", n)
}
