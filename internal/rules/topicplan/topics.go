package topicplan

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/internal/rules/placement"
	"github.com/zkcontroller/zkcontroller/internal/rules/reassignment"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// maxPartitions limits the partitions placed for one request. Each costs memory
// long before ZooKeeper can refuse it.
const maxPartitions = 200_000

// The keys of the defaults that apply to a topic whose request has -1.
const (
	PartitionsKey = "num.partitions"
	FactorKey     = "default.replication.factor"
)

// Planner plans the rows of one request. It remembers the rows it has accepted.
type Planner struct {
	Brokers []kafka.Broker  // candidates for automatic placement, sorted by id
	Rand    func(n int) int // returns a number in [0,n)
	// Seek returns the first existing topic that sorts at or after name, or "".
	// It is called only for topics for which MayCollide is true.
	Seek func(name string) string

	DefaultPartitions  int32           // 0 is unknown
	DefaultReplication int16           // 0 is unknown
	TieredStorage      bool            // the brokers have it
	Dedicated          *kafka.BrokerID // the controller, if it is not a broker
	AllowUnknown       bool            // added partitions may be assigned outside Brokers

	partitions int               // accepted so far
	names      map[string]string // accepted so far, by metric name
}

// Exists returns the error for creating a topic that exists.
func Exists(topic string) error {
	return apierror.New(kafka.TopicAlreadyExists, "Topic '%s' already exists.", topic)
}

// Deleting returns the error for creating a topic that is marked for deletion.
func Deleting(topic string) error {
	return apierror.New(kafka.TopicAlreadyExists, "Topic '%s' is marked for deletion.", topic)
}

// Topic validates a topic that does not exist yet and returns its partitions in order.
func (p *Planner) Topic(t events.NewTopic) (partitions []zkpaths.PartitionAssignment, err error) {
	if t.Assignment == nil {
		if partitions, err = p.place(t.Partitions, t.ReplicationFactor); err != nil {
			return nil, err
		}
	}
	if err := p.checkName(t.Name); err != nil {
		return nil, err
	}
	if t.Assignment != nil {
		partitions = sorted(t.Assignment)
		if err := p.checkAssignment(partitions); err != nil {
			return nil, err
		}
	}
	check := kafka.CheckTopicConfigs
	if p.TieredStorage {
		check = kafka.CheckTieredTopicConfigs
	}
	if reason := check(t.Configs); reason != "" {
		return nil, apierror.New(kafka.InvalidConfig, "%s", reason)
	}
	if p.names == nil {
		p.names = map[string]string{}
	}
	p.names[metricName(t.Name)] = t.Name
	p.partitions += len(partitions)
	return partitions, nil
}

// MayCollide reports whether another topic could have the same name in metrics,
// where '.' and '_' are one character.
func MayCollide(topic string) bool { return strings.ContainsAny(topic, "._") }

func metricName(topic string) string { return strings.ReplaceAll(topic, ".", "_") }

func (p *Planner) checkName(name string) error {
	if reason := kafka.ValidTopicName(name); reason != "" {
		return apierror.New(kafka.InvalidTopicException, "%s", reason)
	}
	if !MayCollide(name) {
		return nil
	}
	if other := cmp.Or(p.names[metricName(name)], p.findSpelling("", name)); other != "" && other != name {
		return apierror.New(kafka.InvalidTopicException, "topic %q collides with topic %q: they differ only in '.' and '_'", name, other)
	}
	return nil
}

// findSpelling returns an existing topic named prefix+rest, with any choice of '.'
// and '_' in rest, or "". It follows only prefixes that exist, so it visits neither
// all topics nor all spellings.
func (p *Planner) findSpelling(prefix, rest string) string {
	i := strings.IndexAny(rest, "._")
	if i < 0 {
		if name := prefix + rest; p.Seek(name) == name {
			return name
		}
		return ""
	}
	if prefix += rest[:i]; !strings.HasPrefix(p.Seek(prefix), prefix) {
		return ""
	}
	return cmp.Or(p.findSpelling(prefix+"_", rest[i+1:]), p.findSpelling(prefix+".", rest[i+1:]))
}

func (p *Planner) place(partitions int32, factor int16) ([]zkpaths.PartitionAssignment, error) {
	if err := p.checkDefaults(partitions, factor); err != nil {
		return nil, err
	}
	if partitions == -1 {
		partitions = p.DefaultPartitions
	}
	if factor == -1 {
		factor = p.DefaultReplication
	}
	brokers := len(p.Brokers)
	switch {
	case partitions <= 0:
		return nil, apierror.New(kafka.InvalidPartitions, "the number of partitions must be above 0, not %d", partitions)
	case factor <= 0:
		return nil, apierror.New(kafka.InvalidReplicationFactor, "the replication factor must be above 0, not %d", factor)
	case int(factor) > brokers:
		return nil, apierror.New(kafka.InvalidReplicationFactor, "Replication factor: %d larger than available brokers: %d.", factor, brokers)
	}
	if err := p.checkSize(0, partitions, int(factor)); err != nil {
		return nil, err
	}
	rows, err := placement.AutoAssign(Racks(p.Brokers), int(partitions), int(factor), p.Rand(brokers), p.Rand(brokers), 0)
	return sorted(rows), err
}

// checkDefaults refuses a topic that needs an unknown default.
func (p *Planner) checkDefaults(partitions int32, factor int16) error {
	const refusal = "no broker has reported %s to the controller; give the topic's %s, or set the brokers' %s in the controller's configuration"
	lacksPartitions := partitions == -1 && p.DefaultPartitions == 0
	lacksFactor := factor == -1 && p.DefaultReplication == 0
	switch {
	case !lacksPartitions && !lacksFactor:
		return nil
	case len(p.Brokers) == 0:
		return apierror.New(kafka.InvalidReplicationFactor, "no broker is registered; start the brokers")
	case lacksPartitions && lacksFactor:
		return apierror.New(kafka.InvalidReplicationFactor, refusal, PartitionsKey+" and "+FactorKey, "number of partitions and replication factor", "values")
	case lacksPartitions:
		return apierror.New(kafka.InvalidPartitions, refusal, PartitionsKey, "number of partitions", "value")
	}
	return apierror.New(kafka.InvalidReplicationFactor, refusal, FactorKey, "replication factor", "value")
}

// checkSize runs before partitions are placed, so that a huge count costs nothing.
func (p *Planner) checkSize(present, wanted int32, factor int) error {
	if int(wanted-present) > maxPartitions-p.partitions {
		return apierror.New(kafka.InvalidPartitions, "more than %d partitions in one request; ask for them in several", maxPartitions)
	}
	if reason := placement.TooLarge(int(wanted), factor); reason != "" {
		return apierror.New(kafka.InvalidPartitions, "%s", reason)
	}
	return nil
}

func (p *Planner) checkAssignment(partitions []zkpaths.PartitionAssignment) error {
	if len(partitions) == 0 {
		return apierror.New(kafka.InvalidReplicaAssignment, "the assignment has no partitions")
	}
	for i, a := range partitions {
		if a.Partition != int32(i) {
			return apierror.New(kafka.InvalidReplicaAssignment, "partitions should be a consecutive 0-based integer sequence")
		}
		if err := p.checkReplicas(a.Replicas, len(partitions[0].Replicas)); err != nil {
			return err
		}
	}
	return nil
}

// checkReplicas, unlike Kafka, also refuses an empty list and a dedicated controller.
func (p *Planner) checkReplicas(ids []kafka.BrokerID, factor int) error {
	switch err := reassignment.CheckTarget(ids); {
	case err != nil:
		r := reassignment.RefusalOf(err)
		return apierror.New(r.Code, "%s", r.Reason)
	case len(ids) != factor:
		return apierror.New(kafka.InvalidReplicaAssignment, "all partitions must have the same number of replicas; %s does not have %d", humanize.BrokerList(ids), factor)
	case p.Dedicated != nil && slices.Contains(ids, *p.Dedicated):
		return apierror.New(kafka.InvalidReplicaAssignment, "broker %d is the controller, which hosts no replicas", *p.Dedicated)
	}
	return nil
}

// Racks returns the ids and racks of brokers.
func Racks(brokers []kafka.Broker) (racks []placement.BrokerRack) {
	for _, b := range brokers {
		racks = append(racks, placement.BrokerRack{ID: b.ID, Rack: b.Rack, HasRack: b.HasRack})
	}
	return racks
}

func sorted(rows map[int32][]kafka.BrokerID) []zkpaths.PartitionAssignment {
	out := make([]zkpaths.PartitionAssignment, 0, len(rows))
	for _, n := range slices.Sorted(maps.Keys(rows)) {
		out = append(out, zkpaths.PartitionAssignment{Partition: n, ReplicaAssignment: kafka.ReplicaAssignment{Replicas: rows[n]}})
	}
	return out
}
