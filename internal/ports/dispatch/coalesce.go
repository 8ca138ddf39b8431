package dispatch

import (
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// coalesceAbove is the queue length up to which nothing is merged.
const coalesceAbove = 10

// coalesce merges UpdateMetadata requests into earlier ones, so that a broker that was
// unreachable skips intermediate states. The package comment explains why this is safe.
func coalesce(q []item, s *bodies) []item {
	out := make([]item, 0, len(q))
	var g group
	for _, it := range q {
		um, ok := it.req.(*control.UpdateMetadataRequest)
		if ok && g.join(it, um, g.at == len(out)-1) {
			continue
		}
		switch it.req.(type) {
		case *control.UpdateMetadataRequest:
			g.close(out, s)
			g.open(it, um, len(out))
		case *control.StopReplicaRequest:
			g.close(out, s)
			g = group{}
		}
		out = append(out, it)
	}
	g.close(out, s)
	return out
}

// group is a run of UpdateMetadata requests that become one, in the place of
// the first.
type group struct {
	at     int // of the first, in the new queue
	header control.Header
	live   []kafka.Broker
	bodies []*body // empty: no group is open
	topics map[string]topicUpdate
}

// topicUpdate summarizes what a group says about one topic.
type topicUpdate struct {
	id     kafka.TopicID
	status topicStatus
	known  bool
}

type topicStatus uint8

const (
	alive   topicStatus = iota
	deleted             // all partitions have LeaderDuringDelete
	mixed
)

func (g *group) open(it item, um *control.UpdateMetadataRequest, at int) {
	m, _ := it.body.metadata()
	*g = group{at: at, header: um.Header, live: um.LiveBrokers, bodies: []*body{it.body}, topics: updatesOf(m)}
}

// join adds a request to the group if that is safe, and reports whether it did. adjacent
// means that it would overtake no other request.
func (g *group) join(it item, um *control.UpdateMetadataRequest, adjacent bool) bool {
	if len(g.bodies) == 0 || um.Header != g.header || !adjacent && !sameBrokers(g.live, um.LiveBrokers) {
		return false
	}
	m, _ := it.body.metadata()
	updates := updatesOf(m)
	for topic, n := range updates {
		old := g.topics[topic]
		if n.status != alive && !adjacent || old.known && (old.id != n.id || old.status != n.status || n.status == mixed) {
			return false
		}
	}
	maps.Copy(g.topics, updates)
	g.bodies = append(g.bodies, it.body)
	g.live = um.LiveBrokers
	return true
}

// close puts the merged request in its place.
func (g *group) close(out []item, s *bodies) {
	if len(g.bodies) < 2 {
		return
	}
	b := s.merged(g.bodies, g.live)
	out[g.at].req = &control.UpdateMetadataRequest{Header: g.header, Metadata: b.given}
	out[g.at].body = b
}

func updatesOf(m *control.Metadata) map[string]topicUpdate {
	updates := map[string]topicUpdate{}
	for i := 0; i < len(m.Partitions); {
		topic := m.Partitions[i].Topic
		n := topicUpdate{id: m.Partitions[i].TopicID, known: true}
		dead, start := 0, i
		for ; i < len(m.Partitions) && m.Partitions[i].Topic == topic; i++ {
			if m.Partitions[i].Leader == kafka.LeaderDuringDelete {
				dead++
			}
		}
		switch dead {
		case 0:
		case i - start:
			n.status = deleted
		default:
			n.status = mixed
		}
		updates[topic] = n
	}
	return updates
}

// sameBrokers compares the fields of brokers that UpdateMetadata carries.
func sameBrokers(a, b []kafka.Broker) bool {
	if len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0]) {
		return true
	}
	return slices.EqualFunc(a, b, func(x, y kafka.Broker) bool {
		return x.ID == y.ID && x.Rack == y.Rack && x.HasRack == y.HasRack && slices.Equal(x.Endpoints, y.Endpoints)
	})
}

// mergePartitions merges sorted lists. For equal partitions the later list wins.
func mergePartitions(lists [][]*control.PartitionState) []*control.PartitionState {
	switch len(lists) {
	case 0:
		return nil
	case 1:
		return lists[0]
	}
	half := len(lists) / 2
	a, b := mergePartitions(lists[:half]), mergePartitions(lists[half:])
	out := make([]*control.PartitionState, 0, len(a)+len(b))
	for len(a) > 0 && len(b) > 0 {
		switch c := a[0].Compare(b[0].TopicPartition); {
		case c < 0:
			out, a = append(out, a[0]), a[1:]
		case c == 0:
			a = a[1:]
		default:
			out, b = append(out, b[0]), b[1:]
		}
	}
	return append(append(out, a...), b...)
}
