package clusteradmin

import (
	"encoding/binary"
	"io"
	"maps"
	"net"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/internal/security/clientconfig"
	"github.com/zkcontroller/zkcontroller/kafka"
)

type idList = []kafka.BrokerID

// fakeKafka has one topic, "t". Like Kafka's controller it accepts every reassignment and election,
// and like Kafka's brokers it hides the values of their throttle rates.
type fakeKafka struct {
	sync.Mutex
	live       idList // the first is the controller
	partitions []Partition
	offline    idList                         // brokers whose log directory has failed
	stale      map[kafka.BrokerID][]Partition // what these brokers believe instead
	configs    map[string]map[string]string   // by topic name or broker id
	outdated   map[string]map[string]string   // shown once more after a change, as a broker applies it late
	ends       map[kafka.BrokerID]int64       // of every partition; other brokers refuse to tell
	sizes      map[kafka.BrokerID]int64       // likewise
	changes    int                            // requests for reassignments and elections

	inherited map[kafka.BrokerID]map[string]string // by the topic, from these brokers' files

	overQuota []int32 // the throttle times with which the next DeleteTopics are refused

	described    []configEntry // added to each answer of DescribeConfigs
	descriptions int           // such answers

	topicsAt map[kafka.BrokerID]time.Time // until then these brokers list no topic, as after a start

	listen    func(address string) (net.Listener, error) // nil means TCP
	listeners map[kafka.BrokerID]net.Listener
}

// start serves the live brokers, with the last one as the bootstrap server.
func (k *fakeKafka) start(t *testing.T) ByRequest {
	k.listeners, k.configs = map[kafka.BrokerID]net.Listener{}, map[string]map[string]string{}
	k.outdated = map[string]map[string]string{}
	if k.listen == nil {
		k.listen = func(address string) (net.Listener, error) { return net.Listen("tcp", address) }
	}
	for _, id := range k.live {
		ln, err := k.listen("127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { ln.Close() })
		k.listeners[id] = ln
		go func() {
			for conn, err := ln.Accept(); err == nil; conn, err = ln.Accept() {
				go k.serve(t, id, conn)
			}
		}()
	}
	client, err := NewClient(k.listeners[k.live[len(k.live)-1]].Addr().String(), time.Minute, clientconfig.Config{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return ByRequest{Client: client, Timeout: time.Minute}
}

// with calls f while no request is being answered.
func (k *fakeKafka) with(f func()) {
	k.Lock()
	defer k.Unlock()
	f()
}

func (k *fakeKafka) serve(t *testing.T, id kafka.BrokerID, conn net.Conn) {
	defer conn.Close()
	for {
		var size uint32
		if binary.Read(conn, binary.BigEndian, &size) != nil {
			return
		}
		frame := make([]byte, size)
		if _, err := io.ReadFull(conn, frame); err != nil {
			return
		}
		req := kmsg.RequestForKey(int16(binary.BigEndian.Uint16(frame)))
		req.SetVersion(int16(binary.BigEndian.Uint16(frame[2:])))
		body, out := frame[10+binary.BigEndian.Uint16(frame[8:]):], append(make([]byte, 4), frame[4:8]...)
		if req.IsFlexible() { // the headers end with tags, except that of an ApiVersions response
			body = body[1:]
			if req.Key() != kmsg.ApiVersions.Int16() {
				out = append(out, 0)
			}
		}
		if err := req.ReadFrom(body); err != nil {
			t.Error(err)
			return
		}
		k.with(func() { out = k.answer(id, req).AppendTo(out) })
		binary.BigEndian.PutUint32(out, uint32(len(out)-4))
		if _, err := conn.Write(out); err != nil {
			return
		}
	}
}

func (k *fakeKafka) answer(id kafka.BrokerID, req kmsg.Request) kmsg.Response {
	resp := req.ResponseKind()
	switch r := resp.(type) {
	case *kmsg.ApiVersionsResponse:
		for key, version := range map[kmsg.Key]int16{kmsg.ApiVersions: 3, kmsg.Metadata: 9, kmsg.ListPartitionReassignments: 0, kmsg.AlterPartitionAssignments: 0,
			kmsg.DeleteTopics: 5, kmsg.ElectLeaders: 2, kmsg.DescribeConfigs: 2, kmsg.IncrementalAlterConfigs: 1, kmsg.DescribeLogDirs: 1, kmsg.ListOffsets: 4} {
			r.ApiKeys = append(r.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key.Int16(), MaxVersion: version})
		}
	case *kmsg.MetadataResponse:
		k.describe(id, r)
		if time.Now().Before(k.topicsAt[id]) {
			r.Topics = nil
			for _, asked := range req.(*kmsg.MetadataRequest).Topics {
				r.Topics = append(r.Topics, kmsg.MetadataResponseTopic{Topic: asked.Topic, ErrorCode: int16(kafka.UnknownTopicOrPartition)})
			}
		}
	case *kmsg.ListPartitionReassignmentsResponse:
		r.Topics = []kmsg.ListPartitionReassignmentsResponseTopic{{Topic: "t"}}
		for _, p := range k.partitions {
			if p.Assignment().Reassigning() {
				r.Topics[0].Partitions = append(r.Topics[0].Partitions, kmsg.ListPartitionReassignmentsResponseTopicPartition{
					Partition: p.Partition, Replicas: numbers(p.Replicas), AddingReplicas: numbers(p.Adding), RemovingReplicas: numbers(p.Removing)})
			}
		}
	case *kmsg.AlterPartitionAssignmentsResponse: // a reassignment ends at once
		k.changes++
		r.Topics = []kmsg.AlterPartitionAssignmentsResponseTopic{{Topic: "t"}}
		for _, row := range req.(*kmsg.AlterPartitionAssignmentsRequest).Topics[0].Partitions {
			if target := ids(row.Replicas); len(target) > 0 {
				k.partitions[row.Partition] = Partition{Partition: row.Partition, Leader: target[0], Replicas: target, ISR: target}
			}
			r.Topics[0].Partitions = append(r.Topics[0].Partitions, kmsg.AlterPartitionAssignmentsResponseTopicPartition{Partition: row.Partition})
		}
	case *kmsg.DeleteTopicsResponse:
		r.Topics = []kmsg.DeleteTopicsResponseTopic{{Topic: new("t")}}
		if len(k.overQuota) > 0 {
			r.Topics[0].ErrorCode = int16(apierror.ThrottlingQuotaExceeded)
			r.ThrottleMillis, k.overQuota = k.overQuota[0], k.overQuota[1:]
		}
	case *kmsg.ListOffsetsResponse:
		r.Topics = []kmsg.ListOffsetsResponseTopic{{Topic: "t"}}
		for _, p := range k.partitions {
			row := kmsg.ListOffsetsResponseTopicPartition{Partition: p.Partition, ErrorCode: int16(kafka.NotLeaderOrFollower)}
			if end, ok := k.ends[id]; ok && req.(*kmsg.ListOffsetsRequest).ReplicaID == -2 {
				row.ErrorCode, row.Offset = 0, end
			}
			r.Topics[0].Partitions = append(r.Topics[0].Partitions, row)
		}
	case *kmsg.DescribeLogDirsResponse:
		if size, ok := k.sizes[id]; ok {
			r.Dirs = []kmsg.DescribeLogDirsResponseDir{{Topics: []kmsg.DescribeLogDirsResponseDirTopic{{Topic: "t", Partitions: []kmsg.DescribeLogDirsResponseDirTopicPartition{{Size: size}}}}}}
		}
	case *kmsg.ElectLeadersResponse:
		k.changes++
		for _, p := range k.partitions {
			if !slices.ContainsFunc(kafka.Without(k.live, k.offline), func(id kafka.BrokerID) bool { return slices.Contains(p.Replicas, id) }) {
				r.Topics = append(r.Topics, kmsg.ElectLeadersResponseTopic{Topic: "t",
					Partitions: []kmsg.ElectLeadersResponseTopicPartition{{Partition: p.Partition, ErrorCode: int16(kafka.EligibleLeadersNotAvailable)}}})
			}
		}
	case *kmsg.DescribeConfigsResponse:
		for _, asked := range req.(*kmsg.DescribeConfigsRequest).Resources {
			row := kmsg.DescribeConfigsResponseResource{ResourceType: asked.ResourceType, ResourceName: asked.ResourceName}
			settings, late := k.outdated[asked.ResourceName]
			if !late {
				settings = k.configs[asked.ResourceName]
			}
			delete(k.outdated, asked.ResourceName)
			for key, value := range settings {
				c := configEntry{Name: key, Source: kmsg.ConfigSourceDynamicBrokerConfig, IsSensitive: true}
				if asked.ResourceType == kmsg.ConfigResourceTypeTopic {
					c = configEntry{Name: key, Source: kmsg.ConfigSourceDynamicTopicConfig, Value: &value}
				}
				row.Configs = append(row.Configs, c)
			}
			k.descriptions++
			row.Configs = append(row.Configs, k.described...)
			for key, value := range k.inherited[id] {
				row.Configs = append(row.Configs, configEntry{Name: key, Source: kmsg.ConfigSourceStaticBrokerConfig, Value: &value})
			}
			r.Resources = append(r.Resources, row)
		}
	case *kmsg.IncrementalAlterConfigsResponse:
		for _, asked := range req.(*kmsg.IncrementalAlterConfigsRequest).Resources {
			settings := map[string]string{}
			maps.Copy(settings, k.configs[asked.ResourceName])
			for _, c := range asked.Configs {
				delete(settings, c.Name)
				if c.Op == kmsg.IncrementalAlterConfigOpSet {
					settings[c.Name] = *c.Value
				}
			}
			k.outdated[asked.ResourceName], k.configs[asked.ResourceName] = k.configs[asked.ResourceName], settings
			r.Resources = append(r.Resources, kmsg.IncrementalAlterConfigsResponseResource{ResourceType: asked.ResourceType, ResourceName: asked.ResourceName})
		}
	}
	return resp
}

func (k *fakeKafka) describe(asked kafka.BrokerID, r *kmsg.MetadataResponse) {
	r.ControllerID = int32(k.live[0])
	for _, id := range k.live {
		host, port, _ := net.SplitHostPort(k.listeners[id].Addr().String())
		n, _ := strconv.Atoi(port)
		r.Brokers = append(r.Brokers, kmsg.MetadataResponseBroker{NodeID: int32(id), Host: host, Port: int32(n)})
	}
	partitions, stale := k.stale[asked]
	if !stale {
		partitions = k.partitions
	}
	r.Topics = []kmsg.MetadataResponseTopic{{Topic: new("t")}}
	for _, p := range partitions {
		offline := slices.DeleteFunc(slices.Clone(p.Replicas), func(id kafka.BrokerID) bool { return slices.Contains(k.live, id) && !slices.Contains(k.offline, id) })
		r.Topics[0].Partitions = append(r.Topics[0].Partitions, kmsg.MetadataResponseTopicPartition{
			Partition: p.Partition, Leader: int32(p.Leader), LeaderEpoch: p.Epoch, Replicas: numbers(p.Replicas), ISR: numbers(p.ISR), OfflineReplicas: numbers(offline)})
	}
}
