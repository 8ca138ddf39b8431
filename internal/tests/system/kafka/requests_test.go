package kafka

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/wire"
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

// explainedRequests returns the rows of the specification's table of requests that are advertised
// differently, as "name | Kafka's versions | ours".
func explainedRequests(t *testing.T) (rows []string) {
	t.Helper()
	manual, err := os.ReadFile("../../../../docs/reference/differences.md")
	noError(t, err)
	_, section, found := strings.Cut(string(manual), "\n## Requests\n")
	if !found {
		t.Fatal("docs/reference/differences.md has no section Requests")
	}
	section, _, _ = strings.Cut(section, "\n## ")
	_, table, _ := strings.Cut(section, "| request | Kafka | here | reason |\n|---|---|---|---|\n")
	for line := range strings.Lines(table) {
		cells := strings.Split(strings.TrimPrefix(line, "| "), " | ")
		if len(cells) != 4 {
			break
		}
		rows = append(rows, strings.Join(cells[:3], " | "))
	}
	return rows
}

// compareRequests lists what both brokers advertise. The differences must be exactly those that
// docs/reference/differences.md explains.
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
	if diff := cmp.Diff(explainedRequests(t), differences); diff != "" {
		t.Errorf("requests that differ (-explained in docs/reference/differences.md, +seen):\n%s", diff)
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
