package adminport

import (
	"context"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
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
	named   []kafka.BrokerID
	words   []string // the conditions, for the error
	timeout time.Duration
}

func parsePartitionQuery(raw string) (q partitionQuery, err error) {
	q.timeout = fixtureTimeout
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
		q.want.Led, q.words = true, append(q.words, "a leader")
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
	q.named = append(q.named, ids...)
	switch name {
	case "isr":
		q.want.ISR, q.words = ids, append(q.words, "ISR "+humanize.BrokerList(ids))
		return true
	case "leader":
		q.want.Leader, q.words = &ids[0], append(q.words, "leader "+value)
	case "not_leader":
		q.want.Led, q.want.Except, q.words = true, ids, append(q.words, "a leader other than "+value)
	}
	return len(ids) == 1
}

func (f fixture) partition(r *http.Request) (any, error) {
	number, err := strconv.ParseInt(r.PathValue("partition"), 10, 32)
	if err != nil {
		return nil, refuse(http.StatusBadRequest, "partition %q: give its number, such as 0", r.PathValue("partition"))
	}
	tp := kafka.TopicPartition{Topic: r.PathValue("topic"), Partition: int32(number)}
	q, err := parsePartitionQuery(r.URL.RawQuery)
	if err == nil {
		err = f.CheckBrokers(q.named...)
	}
	ctx, cancel := context.WithTimeout(r.Context(), q.timeout)
	defer cancel()
	// The application under test may be about to create the topic.
	if err == nil && len(q.words) > 0 && kafka.ValidTopicName(tp.Topic) == "" && f.AwaitTopic(ctx, tp.Topic) != nil {
		err = refuse(http.StatusNotFound, "topic %q does not exist; waited %v for it", tp.Topic, q.timeout)
	}
	if err == nil {
		_, err = f.Replicas(tp)
	}
	if err != nil {
		return nil, err
	}
	l, late := f.AwaitPartition(ctx, tp, q.want)
	replicas, err := f.Replicas(tp) // a reassignment or a deletion may have come between
	switch {
	case err != nil:
		return nil, err
	case late != nil:
		leader := "no leader"
		if l.Leader != kafka.NoLeader {
			leader = "leader " + humanize.Number(l.Leader)
		}
		return nil, refuse(http.StatusGatewayTimeout, "waited %v for %s to have %s; it has %s and ISR %s%s",
			q.timeout, tp, strings.Join(q.words, " and "), leader, humanize.BrokerList(l.ISR), f.LagHint(l, q.want, "--lag-time"))
	case len(q.words) > 0:
		// The caller's client should find the same leader. The answer is right even if this wait is cut short.
		_ = f.AwaitMetadata(ctx)
	}
	return partitionBody{tp.Topic, tp.Partition, l.Leader, l.LeaderEpoch, append([]kafka.BrokerID{}, l.ISR...), replicas}, nil
}
