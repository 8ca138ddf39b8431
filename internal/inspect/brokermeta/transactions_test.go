package brokermeta

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/brokertest"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// transacting is a broker that leads t-0, where producer 5 has had a transaction open since offset 7.
type transacting struct {
	release    string        // 3.9 if empty
	written    time.Duration // the age of its last record
	began      time.Duration // by the coordinator; 0 if that does not have it
	authorizer string
	stable     bool // the last stable offset has reached the high watermark
	ends       bool // while the coordinator is asked
	orphans    bool // a partition of the transaction log has no leader
}

func (f transacting) ask(t *testing.T) Answer[[]Transaction] {
	release, err := kafka.ParseProtocolVersion(f.release)
	if err != nil {
		release = kafka.V3_9IV0
	}
	var ended atomic.Bool
	endpoint := brokertest.Serve(t, release, func(req kmsg.Request, resp kmsg.Response) bool {
		switch resp := resp.(type) {
		case *kmsg.MetadataResponse:
			fake{id: 1}.metadata(resp, false)
		case *kmsg.DescribeConfigsResponse:
			resp.Resources = []kmsg.DescribeConfigsResponseResource{{Configs: []kmsg.DescribeConfigsResponseResourceConfig{
				{Name: "authorizer.class.name", Value: &f.authorizer}, {Name: "transaction.max.timeout.ms", Value: new("7200000")}}}}
		case *kmsg.ListOffsetsResponse:
			row := kmsg.ListOffsetsResponseTopicPartition{Offset: 9}
			if req.(*kmsg.ListOffsetsRequest).IsolationLevel == 1 && !f.stable {
				row.Offset = 7
			}
			resp.Topics = []kmsg.ListOffsetsResponseTopic{{Topic: "t", Partitions: []kmsg.ListOffsetsResponseTopicPartition{row}}}
		case *kmsg.DescribeProducersResponse:
			if f.stable {
				t.Error("it asked for the producers of a partition that is not blocked")
			}
			if !ended.Load() {
				resp.Topics = []kmsg.DescribeProducersResponseTopic{{Topic: "t", Partitions: []kmsg.DescribeProducersResponseTopicPartition{{
					ActiveProducers: []kmsg.DescribeProducersResponseTopicPartitionActiveProducer{
						{ProducerID: 4, CurrentTxnStartOffset: -1}, {ProducerID: 5, CurrentTxnStartOffset: 7, LastTimestamp: time.Now().Add(-f.written).UnixMilli()}}}}}}
			}
		case *kmsg.ListTransactionsResponse:
			ended.Store(f.ends)
			if f.began != 0 {
				resp.TransactionStates = []kmsg.ListTransactionsResponseTransactionState{{TransactionalID: "job", ProducerID: 5}}
			}
		case *kmsg.DescribeTransactionsResponse:
			resp.TransactionStates = []kmsg.DescribeTransactionsResponseTransactionState{{TransactionalID: "job", ProducerID: 5, StartTimestamp: time.Now().Add(-f.began).UnixMilli(),
				Topics: []kmsg.DescribeTransactionsResponseTransactionStateTopic{{Topic: "t", Partitions: []int32{0}}}}}
		}
		return true
	})
	g := treetest.New()
	g.Topic("t", treetest.IDs{1})
	g.Topic(kafka.TransactionTopic, treetest.IDs{1})
	if f.orphans {
		g.State(kafka.TransactionTopic, 0, -1, 1)
	}
	zk, err := zkmeta.Read(t.Context(), g.Tree)
	if err != nil {
		t.Fatal(err)
	}
	ours := registered(t, at(endpoint))
	zk.Brokers, zk.ClusterID = ours.Brokers, ours.ClusterID
	return prober.Ask(t.Context(), zk, Settings|Leaders|Transactions).Broker(1).Transactions
}

func TestOldTransactions(t *testing.T) {
	const day = 24 * time.Hour
	for name, c := range map[string]struct {
		transacting
		want []Evidence
	}{
		"nothing is blocked":         {transacting{written: day, stable: true}, nil},
		"within the broker's limit":  {transacting{written: time.Hour}, nil},
		"no coordinator has it":      {transacting{written: day}, []Evidence{Orphaned}},
		"its clock is ahead":         {transacting{written: -day}, []Evidence{Orphaned}},
		"a job writes old records":   {transacting{written: day, began: time.Second}, nil},
		"and has just committed":     {transacting{written: day, ends: true}, nil},
		"its coordinator is stuck":   {transacting{written: day, began: day}, []Evidence{Overdue}},
		"a coordinator is missing":   {transacting{written: day, orphans: true}, []Evidence{OldTimestamp}},
		"ACLs may hide it":           {transacting{written: day, authorizer: "Acls"}, []Evidence{OldTimestamp}},
		"and it has no useful date":  {transacting{written: -day, authorizer: "Acls"}, nil},
		"coordinators do not answer": {transacting{written: day, release: "2.8"}, []Evidence{OldTimestamp}},
	} {
		t.Run(name, func(t *testing.T) {
			a := c.ask(t)
			var got []Evidence
			for _, old := range a.Value {
				got = append(got, old.Evidence)
			}
			if !a.Known || fmt.Sprint(got) != fmt.Sprint(c.want) {
				t.Errorf("got %+v, want %v", a, c.want)
			}
		})
	}
	if a := (transacting{release: "2.7"}).ask(t); a.Err != ErrTooOld {
		t.Errorf("Kafka 2.7 gave %+v", a)
	}
}
