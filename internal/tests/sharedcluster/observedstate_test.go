package sharedcluster

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// observedState has the answers to all that a client or a test can ask, without ids and epochs.
type observedState map[string]any

const afterUse = "after some use"

// observeState also uses the cluster, to show where new topics go and whether old limits are in force.
func (s site) observeState() observedState {
	t, ctx, p := s.t, s.t.Context(), observedState{}
	faults, err := s.Faults(ctx)
	check(t, err)
	losses, err := s.LostRecords(ctx)
	check(t, err)
	_, hits := s.Hits("Produce")
	p["calls"] = fmt.Sprint(s.Bootstrap(), faults, losses, hits, s.RequestFaults(), s.MissedFaults(), s.Timeline())
	p["znodes"] = slices.DeleteFunc(s.ZooKeeper.Paths("/"), func(path string) bool { return path == "/latest_producer_id_block" })
	s.askBrokers(p, "at first")

	check(t, s.CreateTopic(ctx, "extra", 4, 2))
	producer := s.client(kgo.AllowAutoTopicCreation(), kgo.TransactionalID("checkout"))
	check(t, producer.BeginTransaction())
	for _, topic := range []string{"orders", "audit", "extra", "automatic"} {
		check(t, produce(ctx, producer, topic))
	}
	check(t, producer.EndTransaction(ctx, kgo.TryCommit))
	if s.TLS() != nil {
		check(t, produce(ctx, s.Client(t, "alice"), "orders"))
	}
	time.Sleep(time.Second) // for the markers, and the followers
	s.askBrokers(p, afterUse)
	p["added broker"], err = s.AddBroker(ctx, "") // last, because its port is any free one
	check(t, err)
	return p
}

func (s site) askBrokers(p observedState, when string) {
	ctx, client := s.t.Context(), s.client()
	defer client.Close()
	all, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, client)
	check(s.t, err)
	for _, b := range all.Brokers {
		for _, req := range questions(all, b.NodeID) {
			resp, err := client.Broker(int(b.NodeID)).Request(ctx, req)
			if dirs, ok := resp.(*kmsg.DescribeLogDirsResponse); ok && when == afterUse {
				// A follower's chunks depend on how many batches each fetch has brought. Memory that
				// a reset has not given back shows before the use.
				for i := range dirs.Dirs {
					dirs.Dirs[i].UsableBytes = 0
				}
			}
			key := fmt.Sprintf("%s: %s of broker %d", when, kmsg.NameForKey(req.Key()), b.NodeID)
			if p[key] = fmt.Sprint(err); err == nil { // an old release lacks some requests
				p[key] = blurred(resp)
			}
		}
	}
}

func questions(all *kmsg.MetadataResponse, broker int32) []kmsg.Request {
	configs := &kmsg.DescribeConfigsRequest{IncludeSynonyms: true,
		Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: fmt.Sprint(broker)}}}
	offsets, fetch, producers := kmsg.NewPtrListOffsetsRequest(), kmsg.NewPtrFetchRequest(), kmsg.NewPtrDescribeProducersRequest()
	for _, t := range all.Topics {
		configs.Resources = append(configs.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: *t.Topic})
		o, f := kmsg.ListOffsetsRequestTopic{Topic: *t.Topic}, kmsg.FetchRequestTopic{Topic: *t.Topic, TopicID: t.TopicID}
		d := kmsg.DescribeProducersRequestTopic{Topic: *t.Topic}
		for _, p := range t.Partitions {
			o.Partitions = append(o.Partitions, kmsg.ListOffsetsRequestTopicPartition{Partition: p.Partition, CurrentLeaderEpoch: -1, Timestamp: -1})
			row := kmsg.NewFetchRequestTopicPartition()
			row.Partition, row.PartitionMaxBytes = p.Partition, 1<<20
			f.Partitions, d.Partitions = append(f.Partitions, row), append(d.Partitions, p.Partition)
		}
		offsets.Topics, fetch.Topics, producers.Topics = append(offsets.Topics, o), append(fetch.Topics, f), append(producers.Topics, d)
	}
	return []kmsg.Request{kmsg.NewPtrMetadataRequest(), configs, offsets, fetch, producers,
		kmsg.NewPtrListGroupsRequest(), &kmsg.DescribeGroupsRequest{Groups: []string{"billing", "reports"}}, &kmsg.OffsetFetchRequest{Group: "reports"},
		kmsg.NewPtrListTransactionsRequest(), &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{"checkout"}},
		&kmsg.DescribeACLsRequest{ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
			Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny},
		kmsg.NewPtrDescribeClientQuotasRequest(), kmsg.NewPtrDescribeUserSCRAMCredentialsRequest(),
		kmsg.NewPtrDescribeLogDirsRequest(), kmsg.NewPtrListPartitionReassignmentsRequest(),
		&kmsg.FindCoordinatorRequest{CoordinatorKey: kafka.OffsetsTopic, CoordinatorKeys: []string{"billing", "reports"}}}
}

// blurred returns a response as text, without ids, epochs and times, and with its rows sorted.
func blurred(resp kmsg.Response) string {
	var v any
	text, _ := json.Marshal(resp)
	_ = json.Unmarshal(text, &v)
	return blur(v)
}

func blur(v any) string {
	var parts []string
	switch v := v.(type) {
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			switch key {
			case "ClusterID", "TopicID", "ProducerID", "LeaderEpoch", "CoordinatorEpoch", "LastTimestamp", "StartTimestamp":
			case "RecordBatches": // they have producer ids and times
				parts = append(parts, fmt.Sprint(key, ":", len(blur(v[key]))))
			default:
				parts = append(parts, key+":"+blur(v[key]))
			}
		}
		return "\n{" + strings.Join(parts, " ") + "}"
	case []any:
		for _, item := range v {
			parts = append(parts, blur(item))
		}
		if len(parts) > 0 && strings.HasPrefix(parts[0], "\n{") { // the order of replicas counts
			slices.Sort(parts)
		}
		return "[" + strings.Join(parts, " ") + "]"
	}
	return fmt.Sprint(v)
}
