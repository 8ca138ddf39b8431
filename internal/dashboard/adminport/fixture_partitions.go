package adminport

import (
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
	"github.com/zkcontroller/zkcontroller/internal/node/fixture"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// partitionBody is the answer of GET /fixture/partitions.
type partitionBody struct {
	Topic       string           `json:"topic"`
	Partition   int32            `json:"partition"`
	Leader      kafka.BrokerID   `json:"leader"`
	LeaderEpoch int32            `json:"leader_epoch"`
	ISR         []kafka.BrokerID `json:"isr"`
	Replicas    []kafka.BrokerID `json:"replicas"`
}

// partitionParameters says what each parameter of the query takes.
var partitionParameters = map[string]string{
	"leader":     "a broker's id, or any",
	"not_leader": "a broker's id",
	"isr":        "the ids of brokers, such as 1,3",
	"timeout_ms": timeoutTakes,
}

// partitionQuery is what a request waits for.
type partitionQuery struct {
	want    cluster.Wanted
	timeout time.Duration
}

func parsePartitionQuery(raw string) (q partitionQuery, err error) {
	q.timeout = fixture.Timeout
	err = parseQuery(raw, partitionParameters, q.set)
	return q, err
}

// set applies a parameter, and reports whether its value is valid.
func (q *partitionQuery) set(name, value string) (ok bool) {
	if name == "timeout_ms" {
		q.timeout, ok = parseTimeout(value)
		return ok
	}
	if name == "leader" && value == "any" {
		q.want.Led = true
		return true
	}
	var ids []kafka.BrokerID
	for word := range strings.SplitSeq(value, ",") {
		id, ok := zkpaths.ParseBrokerID(word)
		if !ok {
			return false
		}
		ids = append(ids, id)
	}
	switch name {
	case "isr":
		q.want.ISR = ids
		return true
	case "leader":
		q.want.Leader = &ids[0]
	case "not_leader":
		q.want.Led, q.want.Except = true, ids
	}
	return len(ids) == 1
}

// partitionInPath returns the partition that a route's {topic} and {partition} name.
func partitionInPath(r *http.Request) (kafka.TopicPartition, error) {
	number, err := strconv.ParseInt(r.PathValue("partition"), 10, 32)
	if err != nil {
		return kafka.TopicPartition{}, refuse(http.StatusBadRequest, "partition %q: give its number, such as 0", r.PathValue("partition"))
	}
	return kafka.TopicPartition{Topic: r.PathValue("topic"), Partition: int32(number)}, nil
}

func (f testCluster) partition(r *http.Request) (any, error) {
	tp, err := partitionInPath(r)
	if err != nil {
		return nil, err
	}
	q, err := parsePartitionQuery(r.URL.RawQuery)
	if err != nil {
		return nil, err
	}
	l, replicas, err := f.within(q.timeout).AwaitPartition(r.Context(), tp, q.want)
	if err != nil {
		return nil, err
	}
	return partitionBody{tp.Topic, tp.Partition, l.Leader, l.LeaderEpoch, append([]kafka.BrokerID{}, l.ISR...), replicas}, nil
}
