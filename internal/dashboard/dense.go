package dashboard

import (
	"hash/fnv"
	"image/png"
	"net/http"
	"strconv"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/dashboard/overview"
	"github.com/zkcontroller/zkcontroller/kafka"
)

const (
	denseFrom   = 500 // partitions above which any cluster has a dense map
	denseTopics = 12
)

// denseView is the dense map: a picture for each of the topics in the worst condition.
type denseView struct {
	links
	Groups []denseGroup
	More   int // topics that are left out
}

type denseGroup struct {
	overview.Topic
	Source                       string
	Width, Height, Columns, Rows int
}

// denseView returns nil where the table of partitions gives a good overview by itself.
func (q *request) denseView(now sight) *denseView {
	if now.Partitions <= homeRows || now.Partitions <= denseFrom && len(now.Brokers) <= fewBrokers {
		return nil
	}
	topics, all := now.ListTopics(now.cluster, "", 0, denseTopics)
	return &denseView{links: q.links, Groups: slicesx.Map(topics, q.denseGroup), More: all - len(topics)}
}

func (q *request) denseGroup(t overview.Topic) denseGroup {
	content := fnv.New32a() // a live page fetches only the pictures whose address has changed
	for _, c := range t.Each() {
		content.Write([]byte{byte(c)})
	}
	columns, rows := overview.DenseSize(t.Partitions)
	return denseGroup{t, q.To("/dense.png", "topic", t.Name, "version", content.Sum32()), columns * overview.DenseSide, rows * overview.DenseSide, columns, rows}
}

// densePicture draws one topic, or else the whole cluster.
func (s *Server) densePicture(q *request) (*page, error) {
	var each []overview.Condition
	err := s.look(q, func(now sight) error {
		each = now.Each()
		if name := q.query.Get("topic"); name != "" {
			t, ok := now.Topic(now.cluster, name)
			if !ok {
				return noTopic(name)
			}
			each = t.Each()
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	q.w.Header().Set("Content-Type", "image/png")
	_ = (&png.Encoder{CompressionLevel: png.BestSpeed}).Encode(q.w, overview.Dense(each)) // the client is gone if this fails
	return nil, nil
}

// denseChoice leads from a square of such a picture to its partition.
func (s *Server) denseChoice(q *request) (*page, error) {
	var tp kafka.TopicPartition
	err := s.look(q, func(now sight) error {
		topic, count := q.query.Get("topic"), now.Partitions
		if topic != "" {
			t, _ := now.Topic(now.cluster, topic) // a missing one has no squares
			count = t.Partitions
		}
		n, err := strconv.Atoi(q.PathValue("index"))
		var ok bool
		if tp, ok = overview.Nth(now.cluster, topic, n); err != nil || !ok {
			return notFound("the map has no such square; it has %d", count)
		}
		return nil
	})
	if err == nil {
		http.Redirect(q.w, q.Request, q.Partition(tp), http.StatusSeeOther)
	}
	return nil, err
}
