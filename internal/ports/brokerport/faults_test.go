package brokerport_test

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/ports/brokerport"
	"github.com/zkcontroller/zkcontroller/internal/ports/requestfault"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// injected is an error that no handler sends by itself.
const injected = kafka.NotEnoughReplicasAfterAppend

// faulted is the broker of a locked rig with a set of faults.
type faulted struct {
	*locked
	servedPort
	requestfault.Set
}

func newFaulted(t *testing.T) *faulted {
	f := &faulted{locked: newLocked(t, true)}
	o := brokerport.Options{Controller: f.controller}
	o.Faults = &f.Set
	f.servedPort = f.serveBrokerPort(t, o)
	return f
}

// apply sets a fault. These tests want only its error, without the state that the error reports.
func (f *faulted) apply(r requestfault.Request) error {
	if r.Op == requestfault.OpFail && r.Applied == nil {
		r.Applied = new(false)
	}
	_, err := f.Apply(r, requestfault.Cluster{Topics: []string{"orders", "secret"}, Partitions: func(string) int { return 9 },
		Serves: func(kmsg.Key) bool { return true }})
	return err
}

func (f *faulted) failOnce(key kmsg.Key, topic string, code kafka.ErrorCode) error {
	return f.apply(requestfault.Request{Op: requestfault.OpFail, API: key.Name(), Topic: topic, Error: code.String(), Times: new(1)})
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// request is sample with topic ids, for a consumer.
func (f *faulted) request(key kmsg.Key, version int16, topics ...string) kmsg.Request {
	req := sample(key, version, topics...)
	if fetch, ok := req.(*kmsg.FetchRequest); ok {
		for i, t := range fetch.Topics {
			fetch.Topics[i].TopicID = map[string]kafka.TopicID{"orders": f.orders.id, "secret": f.secret.id}[t.Topic]
		}
	}
	return req
}

// placesOf returns the paths of the fields that have code, such as "Topics.Partitions", or "top".
func placesOf(v reflect.Value, path string, code kafka.ErrorCode) (places []string) {
	switch v = reflect.Indirect(v); v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			if name := v.Type().Field(i).Name; name != "ErrorCode" {
				places = append(places, placesOf(v.Field(i), path+"."+name, code)...)
			} else if v.Field(i).Int() == int64(code) {
				places = append(places, strings.TrimPrefix(path, "top."))
			}
		}
	case reflect.Slice:
		for i := range v.Len() {
			places = append(places, placesOf(v.Index(i), path, code)...)
		}
	}
	return places
}

// errorPlaces says where Kafka puts an error: in all versions, or in the lowest and the highest. "" is nowhere.
var errorPlaces = func() map[kmsg.Key][]string {
	const partitions = "Topics.Partitions"
	all := map[kmsg.Key][]string{
		kmsg.OffsetFetch:               {partitions, "Groups"},
		kmsg.FindCoordinator:           {"top", "Coordinators"},
		kmsg.ElectLeaders:              {partitions, "top " + partitions},
		kmsg.AlterPartitionAssignments: {"top " + partitions},
		kmsg.DescribeLogDirs:           {"", "top"},
		kmsg.AddPartitionsToTxn:        {partitions, ""}, // from version 4 on, only brokers send it
		kmsg.WriteTxnMarkers:           {"Markers." + partitions},
		kmsg.DescribeTransactions:      {"TransactionStates"},
		kmsg.AlterClientQuotas:         {"Entries"},
	}
	for place, keys := range map[string][]kmsg.Key{
		partitions: {kmsg.Produce, kmsg.Fetch, kmsg.ListOffsets, kmsg.OffsetCommit, kmsg.TxnOffsetCommit, kmsg.DeleteRecords, kmsg.OffsetForLeaderEpoch,
			kmsg.DescribeProducers, kmsg.AlterReplicaLogDirs},
		"Topics":    {kmsg.Metadata, kmsg.CreateTopics, kmsg.DeleteTopics, kmsg.CreatePartitions},
		"Groups":    {kmsg.DescribeGroups, kmsg.DeleteGroups, kmsg.ConsumerGroupDescribe},
		"Resources": {kmsg.DescribeConfigs, kmsg.AlterConfigs, kmsg.IncrementalAlterConfigs},
		"Results":   {kmsg.CreateACLs, kmsg.DeleteACLs, kmsg.AlterUserSCRAMCredentials},
		"top": {kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat, kmsg.LeaveGroup, kmsg.ListGroups, kmsg.OffsetDelete, kmsg.ConsumerGroupHeartbeat,
			kmsg.InitProducerID, kmsg.AddOffsetsToTxn, kmsg.EndTxn, kmsg.ListTransactions, kmsg.ListPartitionReassignments, kmsg.DescribeACLs,
			kmsg.DescribeClientQuotas, kmsg.DescribeUserSCRAMCredentials, kmsg.DescribeCluster, kmsg.UpdateFeatures,
			kmsg.CreateDelegationToken, kmsg.RenewDelegationToken, kmsg.ExpireDelegationToken, kmsg.DescribeDelegationToken},
	} {
		for _, key := range keys {
			all[key] = []string{place}
		}
	}
	return all
}()

func TestEveryServedRequestCanFail(t *testing.T) {
	f := newFaulted(t)
	notOfClients := []kmsg.Key{kmsg.ApiVersions, kmsg.LeaderAndISR, kmsg.StopReplica, kmsg.UpdateMetadata, kmsg.ControlledShutdown, kmsg.AlterPartition, kmsg.AllocateProducerIDs}
	client, tested := f.as(t, "admin"), 0
	for _, served := range f.table {
		key := kmsg.Key(served.Key)
		if slices.Contains(notOfClients, key) {
			if err := f.failOnce(key, "", injected); err == nil || !strings.HasPrefix(strings.ToLower(err.Error()), strings.ToLower(key.Name())) {
				t.Errorf("%s: %v", key.Name(), err)
			}
			continue
		}
		places := errorPlaces[key]
		if places == nil {
			t.Fatalf("%s is not in errorPlaces", key.Name())
		}
		tested++
		for i, version := range []int16{served.Min, served.Max} {
			check(t, f.failOnce(key, "", injected))
			got := strings.Join(placesOf(reflect.ValueOf(client.ask(f.request(key, version, "orders"))), "top", injected), " ")
			if want := places[i%len(places)]; got != want || f.Any() != (want == "") {
				t.Errorf("%s v%d has the error in %q, want %q; left are %v", key.Name(), version, got, want, f.List())
			}
			check(t, f.apply(requestfault.Request{Op: requestfault.OpClear}))
		}
		check(t, f.apply(requestfault.Request{Op: requestfault.OpLose, API: key.Name(), Times: new(1)}))
		if _, err := f.as(t, "admin").try(f.request(key, served.Min, "missing")); err == nil {
			t.Errorf("%s was answered", key.Name())
		}
	}
	if tested != len(errorPlaces) {
		t.Errorf("%d requests are served, but errorPlaces has %d", tested, len(errorPlaces))
	}
}

// codesByTopic returns the error codes in the rows of each topic, which is named or has an id.
func (f *faulted) codesByTopic(resp kmsg.Response) map[string]string {
	codes := map[string]string{}
	var visit func(v reflect.Value)
	visit = func(v reflect.Value) {
		switch v.Kind() {
		case reflect.Slice:
			for i := range v.Len() {
				visit(v.Index(i))
			}
		case reflect.Struct:
			name := ""
			for i := range v.NumField() {
				switch field, value := v.Type().Field(i).Name, reflect.Indirect(v.Field(i)); {
				case !value.IsValid() || value.IsZero():
				case field == "Topic" || field == "ResourceName":
					name = value.String()
				case field == "TopicID" && name == "":
					name = map[kafka.TopicID]string{f.orders.id: "orders", f.secret.id: "secret"}[value.Interface().([16]byte)]
				default:
					visit(value)
				}
			}
			if name != "" {
				codes[name] += fmt.Sprint(codesIn(v))
			}
		}
	}
	visit(reflect.ValueOf(resp).Elem())
	return codes
}

func codesIn(row reflect.Value) (codes []kafka.ErrorCode) {
	walk(row, "", func(name string, v reflect.Value) {
		if name == "ErrorCode" && !v.IsZero() {
			codes = append(codes, kafka.ErrorCode(v.Int()))
		}
	})
	return codes
}

func TestFaultForOneTopicSparesTheOthers(t *testing.T) {
	f := newFaulted(t)
	client, limited := f.as(t, "admin"), 0
	for _, served := range f.table {
		key := kmsg.Key(served.Key)
		if errorPlaces[key] == nil {
			continue
		}
		if err := (requestfault.Request{Op: requestfault.OpLose, API: key.Name(), Topic: "secret"}).Check(); err != nil {
			if !strings.Contains(err.Error(), "cannot be limited to a topic") {
				t.Errorf("%s: %v", key.Name(), err)
			}
			continue
		}
		limited++
		other := "orders"
		switch key {
		case kmsg.AddPartitionsToTxn:
			served.Max = 3
		case kmsg.OffsetDelete: // a group without offsets ceases to exist
			client.expect(sample(kmsg.OffsetCommit, 7, "secret"), "secret")
		case kmsg.DeleteTopics:
			other = "missing"
		}
		for _, version := range []int16{served.Min, served.Max} {
			check(t, f.failOnce(key, "secret", injected))
			want := f.codesByTopic(client.ask(f.request(key, version, other)))
			if key == kmsg.AddPartitionsToTxn {
				want[other] = "[OPERATION_NOT_ATTEMPTED]"
			}
			if len(want) != 1 || !f.Any() {
				t.Errorf("%s v%d for another topic: %v; left are %v", key.Name(), version, want, f.List())
			}
			want["secret"] = fmt.Sprint([]kafka.ErrorCode{injected})
			if got := f.codesByTopic(client.ask(f.request(key, version, "secret", other))); !reflect.DeepEqual(got, want) || f.Any() {
				t.Errorf("%s v%d: got %v, want %v; left are %v", key.Name(), version, got, want, f.List())
			}
		}
	}
	if limited != 20 {
		t.Errorf("%d requests can be limited to a topic", limited)
	}
	client.expect(sample(kmsg.ListOffsets, 1, "orders", "secret"), "orders 4 secret 0", "Offset")
}

func TestFailedProduceWithoutAcks(t *testing.T) {
	f := newFaulted(t)
	for _, topic := range []string{"", "secret"} {
		check(t, f.failOnce(kmsg.Produce, topic, injected))
		req := with(sample(kmsg.Produce, 7, "orders", "secret"), func(r *kmsg.ProduceRequest) { r.Acks = 0 })
		if _, err := f.as(t, "admin").try(req); err == nil || !strings.Contains(err.Error(), "EOF") {
			t.Errorf("topic %q: %v", topic, err)
		}
	}
	f.as(t, "admin").expect(sample(kmsg.ListOffsets, 1, "orders", "secret"), "orders 1 secret 0", "Offset")
}

func TestAppliedErrorWithoutAcksClosesTheConnection(t *testing.T) {
	f := newFaulted(t)
	check(t, f.apply(requestfault.Request{Op: requestfault.OpFail, API: "Produce", Error: injected.String(), Applied: new(true)}))
	req := with(sample(kmsg.Produce, 7, "orders"), func(r *kmsg.ProduceRequest) { r.Acks = 0 })
	if _, err := f.as(t, "admin").try(req); err == nil || !strings.Contains(err.Error(), "EOF") {
		t.Errorf("got %v", err)
	}
	if missed := f.Missed(); len(missed) > 0 {
		t.Errorf("no hit: %q", missed)
	}
}

func TestFaultsInFetchSession(t *testing.T) {
	f := newFaulted(t)
	client := f.as(t, "admin")
	for _, version := range []int16{7, 17} {
		var id, epoch int32
		fetch := func(want map[string]string, topics ...string) *kmsg.FetchResponse {
			t.Helper()
			req := f.request(kmsg.Fetch, version, topics...).(*kmsg.FetchRequest)
			req.SessionID, req.SessionEpoch = id, epoch
			if f.Any() { // an error must not wait for records
				req.MinBytes, req.MaxBytes, req.MaxWaitMillis = 1, 1<<20, 1<<30
			}
			resp := client.ask(req).(*kmsg.FetchResponse)
			if got := f.codesByTopic(resp); !reflect.DeepEqual(got, want) {
				t.Errorf("v%d, epoch %d: got %v, want %v", version, epoch, got, want)
			}
			id, epoch = resp.SessionID, epoch+1
			return resp
		}
		fetch(map[string]string{"orders": "[]", "secret": "[]"}, "orders", "secret")
		check(t, f.failOnce(kmsg.Fetch, "secret", kafka.OffsetOutOfRange))
		fetch(map[string]string{"secret": "[OFFSET_OUT_OF_RANGE]"})
		fetch(map[string]string{"secret": "[]"})
		check(t, f.failOnce(kmsg.Fetch, "secret", kafka.OffsetOutOfRange))
		check(t, f.failOnce(kmsg.Fetch, "", kafka.CorruptMessage))
		fetch(map[string]string{"orders": "[CORRUPT_MESSAGE]", "secret": "[OFFSET_OUT_OF_RANGE]"})
		check(t, f.failOnce(kmsg.Fetch, "", apierror.InvalidFetchSessionEpoch))
		if resp := fetch(map[string]string{}); resp.ErrorCode != int16(apierror.InvalidFetchSessionEpoch) || resp.SessionID != 0 {
			t.Errorf("v%d: %+v", version, resp)
		}
	}
}

func TestFailedMetadata(t *testing.T) {
	f := newFaulted(t)
	client := f.as(t, "admin")
	ask := func(topics []kmsg.MetadataRequestTopic) map[string]string {
		resp := client.ask(&kmsg.MetadataRequest{Version: 12, Topics: topics}).(*kmsg.MetadataResponse)
		if len(resp.Brokers) == 0 {
			t.Error("no brokers")
		}
		return f.codesByTopic(resp)
	}
	for _, topics := range [][]kmsg.MetadataRequestTopic{nil, {{TopicID: f.secret.id}, {TopicID: f.orders.id}}} {
		check(t, f.failOnce(kmsg.Metadata, "secret", kafka.LeaderNotAvailable))
		ask([]kmsg.MetadataRequestTopic{}) // does not count
		if got := ask(topics); got["secret"] != "[LEADER_NOT_AVAILABLE]" || got["orders"] != "[]" {
			t.Errorf("%v: %v", topics, got)
		}
	}
}

func TestFaultsSpareBrokers(t *testing.T) {
	f := newFaulted(t)
	for _, tc := range []struct {
		client string
		req    kmsg.Request
	}{
		{"x", with(f.request(kmsg.Fetch, 12, "orders"), func(r *kmsg.FetchRequest) { r.ReplicaID = 2 })},
		{"x", with(f.request(kmsg.Fetch, 17, "orders"), func(r *kmsg.FetchRequest) { r.ReplicaState.ID = 2 })},
		{"broker-2-fetcher", sample(kmsg.ListOffsets, 1, "orders")},
		{"broker-2-fetcher-0", sample(kmsg.OffsetForLeaderEpoch, 0, "orders")},
		{"broker-2-txn-marker-sender", sample(kmsg.WriteTxnMarkers, 0, "orders")},
		{"1", sample(kmsg.CreateTopics, 7, "orders")},
		{requestfault.OwnClientID, sample(kmsg.CreateTopics, 7, "orders")},
	} {
		key := kmsg.Key(tc.req.Key())
		check(t, f.failOnce(key, "", injected))
		if codes := codesIn(reflect.ValueOf(f.as(t, tc.client).ask(tc.req))); slices.Contains(codes, injected) || !f.Any() {
			t.Errorf("%s of %s: %v; left are %v", key.Name(), tc.client, codes, f.List())
		}
		check(t, f.apply(requestfault.Request{Op: requestfault.OpClear}))
	}
}
