package kafka

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
)

// askNode sends one request, in the version that it names, on a connection of its own.
func askNode[R kmsg.Response](t *testing.T, addr string, req kmsg.Request) R {
	t.Helper()
	c, err := wire.Dial(patiently(t), addr, wire.DialOptions{ClientID: "test"})
	noError(t, err)
	defer c.Close()
	resp, err := c.Request(patiently(t), req)
	noError(t, err)
	return resp.(R)
}

// advertised returns the versions that a broker offers, as "0-11", and the rest of its answer.
func advertised(t *testing.T, addr string) (map[int16]string, *kmsg.ApiVersionsResponse) {
	t.Helper()
	resp := askNode[*kmsg.ApiVersionsResponse](t, addr, &kmsg.ApiVersionsRequest{Version: 4, ClientSoftwareName: "test", ClientSoftwareVersion: "1"})
	versions := map[int16]string{}
	for _, k := range resp.ApiKeys {
		versions[k.ApiKey] = fmt.Sprintf("%d-%d", k.MinVersion, k.MaxVersion)
	}
	resp.ApiKeys = nil
	return versions, resp
}

// advertisedDifferently has the requests whose versions are meant to differ, as "name | Kafka's versions | ours".
var advertisedDifferently = []string{
	// Only a migration to KRaft needs it. Otherwise Kafka offers it, but closes the connection that sends one.
	"Envelope | 0-0 | none",
}

// compareRequests lists what both brokers advertise. Only advertisedDifferently may differ.
func compareRequests(t *testing.T, kafka, emulated string, features ...cmp.Option) {
	theirs, theirFeatures := advertised(t, kafka)
	ours, ourFeatures := advertised(t, emulated)
	all := maps.Clone(theirs)
	maps.Copy(all, ours)
	var differences []string
	table := fmt.Sprintf("%3s %-30s %-6s %s\n", "key", "request", "Kafka", "here")
	for _, key := range slices.Sorted(maps.Keys(all)) {
		a, b := versionsOr(theirs, key), versionsOr(ours, key)
		table += fmt.Sprintf("%3d %-30s %-6s %s\n", key, kmsg.NameForKey(key), a, b)
		if a != b {
			differences = append(differences, kmsg.NameForKey(key)+" | "+a+" | "+b)
		}
	}
	t.Logf("%d requests of Kafka's, %d of ours\n%s", len(theirs), len(ours), table)
	if diff := cmp.Diff(advertisedDifferently, differences); diff != "" {
		t.Errorf("requests that differ (-intended, +seen):\n%s", diff)
	}
	noTags := cmpopts.IgnoreTypes(kmsg.Tags{})
	if diff := cmp.Diff(theirFeatures, ourFeatures, noTags, cmp.Options(features)); diff != "" {
		t.Errorf("features (-Kafka +ours):\n%s", diff)
	}
	for _, req := range refusedRequests() {
		if diff := cmp.Diff(askNode[kmsg.Response](t, kafka, req), askNode[kmsg.Response](t, emulated, req), noTags); diff != "" {
			t.Errorf("%s (-Kafka +ours):\n%s", kmsg.NameForKey(req.Key()), diff)
		}
	}
}

func versionsOr(versions map[int16]string, key int16) string {
	if v, ok := versions[key]; ok {
		return v
	}
	return "none"
}

// refusedRequests are advertised by a broker in ZooKeeper mode with default settings, but get a fixed error.
func refusedRequests() []kmsg.Request {
	return []kmsg.Request{
		&kmsg.ConsumerGroupHeartbeatRequest{Group: "new", SubscribedTopicNames: []string{"orders"}},
		&kmsg.ConsumerGroupDescribeRequest{Groups: []string{"new", ""}, IncludeAuthorizedOperations: true},
		&kmsg.CreateDelegationTokenRequest{Version: 3},
		&kmsg.RenewDelegationTokenRequest{Version: 2},
		&kmsg.ExpireDelegationTokenRequest{Version: 2},
		&kmsg.DescribeDelegationTokenRequest{Version: 3},
	}
}
