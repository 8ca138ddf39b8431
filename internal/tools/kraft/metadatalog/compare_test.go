package metadatalog

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/krafttest"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const (
	payState = "/brokers/topics/pay/partitions/1/state"
	payTopic = "/brokers/topics/pay"
	bob      = "/config/users/bob%20b"
	app      = "/config/clients/app"
	token    = "/delegation_token/tokens/valid"
	payACLs  = "/kafka-acl/Topic/pay"
)

// treeEdits change the recorded tree; an empty from deletes the znode. Each must
// give n differences from the recorded copy, and want among their texts.
var treeEdits = []struct {
	path, from, to string
	n              int
	want           string
}{
	{payState, "[2,3,1]", "[1,2,3]", 0, ""},
	{payState, `"controller_epoch":5`, `"controller_epoch":9`, 0, ""},
	{payState, "[2,3,1]", "[2]", 1, "pay-1: isr was [2], is [2 3 1]"},
	{payState, `"leader":2`, `"leader":3`, 1, "leader was 3, is 2"},
	{payState, `"leader_epoch":2`, `"leader_epoch":7`, 1, "leader_epoch was 7, is 2"},
	{payState, "{", `{"leader_recovery_state":1,`, 1, "leader_recovery_state was 1, is 0"},
	{payState, "", "", 3, "isr was missing"},
	{payState, "}", "", 3, "leader was missing"},
	{payTopic, "[2,3,1]", "[1,2,3]", 1, "replicas was [1 2 3], is [2 3 1]"},
	{payTopic, `"1":`, `"2":`, 2, "pay-2: replicas was [2 3 1], is missing"},
	{payTopic, `"adding_replicas":{`, `"adding_replicas":{"0":[3]`, 1, "adding was [3], is []"},
	{payTopic, `"removing_replicas":{`, `"removing_replicas":{"0":[3]`, 1, "removing was [3], is []"},
	{payTopic, krafttest.TopicID("pay").String(), krafttest.TopicID("x").String(), 1, "pay: topic_id"},
	{payTopic, "", "", 1, "pay: topic was missing"},
	{"/admin/delete_topics/marked", "", "", 1, "marked: topic was"},
	{"/config/topics/pay", "86400000", "1", 1, `configuration of topic pay: retention.ms was "1", is "86400000"`},
	{"/config/topics/pay", `"retention`, `"my.secret":"hunter2","retention`, 1, `my.secret was "(secret)", is missing`},
	{"/config/brokers/<default>", "", "", 1, "broker <default>: log.cleaner.threads was missing"},
	{"/config/brokers/1", "passwordLength:11", "passwordLength:12", 1, `was "(encoded password)", is "(secret)"`},
	{app, "512", " 5.12e2d", 0, ""},
	{app, "512", "20000000", 1, `quota of client-id "app": producer_byte_rate was 20000000, is 512`},
	{app, "512", "NaN", 1, `was "NaN"`},
	{app, "512", "fast", 2, app + `: znode was "unreadable"`},
	{"/config/users/alice%40x/clients/<default>", "", "", 1, `quota of user "alice@x", client-id <default>`},
	{bob, "c2FsdA==", "c2FsdA", 0, ""},
	{bob, "=c", "=d", 3, `SCRAM-SHA-256 of user "bob b": salt was "(secret)", is "(secret)"`},
	{bob, "4096", "8192", 1, "iterations was 8192, is 4096"},
	{bob, "salt", "pepper", 5, "unreadable"},
	{payACLs, "Allow", "allow", 0, ""},
	{payACLs, `"Write"`, `"Wrote"`, 2, `Allow Wrote for "User:Write" from * was true, is missing`},
	{payACLs, `"*"`, `"::1"`, 26, `ACLs of literal Topic "pay"`},
	{token, "User%3A", "User%3Ax", 3, `requester was "User:xadmin", is "User:admin"`},
	{token, `Timestamp":`, `Timestamp":1`, 3, "issue_timestamp was 11000, is 1000"},
	{zkpaths.ProducerIDBlock, "4999", "5999", 1, "producer ids: next was 6000, is 5000"},
	{zkpaths.ProducerIDBlock, `"broker":1`, `"broker":-1`, 0, ""},
}

func TestCompare(t *testing.T) {
	log := must(Read(t.Context(), recorded, must(Read(t.Context(), recorded, End)).CopyOffset))
	for _, e := range treeEdits {
		tree := recordedTree("before.json")
		z, ok := tree.Get(e.path)
		if !ok || !strings.Contains(string(z.Data), e.from) {
			t.Fatalf("%s has no %s", e.path, e.from)
		}
		z.Data = []byte(strings.ReplaceAll(string(z.Data), e.from, e.to))
		if tree.Put(z); e.from == "" {
			tree.Delete(e.path)
		}
		d := Compare("", must(FromTree(t.Context(), tree)), log.Image)
		if must(json.Marshal(d)); len(d) != e.n || !strings.Contains(fmt.Sprint(d), e.want) {
			t.Errorf("%+v: got %v", e, d)
		}
	}
}

func TestDifferencesHideUnknownKeysOfBrokers(t *testing.T) {
	b := krafttest.Named("password-no-secret").Tree()
	log := must(FromTree(t.Context(), b))
	log.setConfig(configRecord{brokerResource, "1", "datadog.apikey", new("s3cr3t")})
	got := string(must(json.Marshal(Compare("", must(FromTree(t.Context(), b)), log))))
	if !strings.Contains(got, "datadog.apikey") || strings.Contains(got, "s3cr3t") {
		t.Errorf("got %s", got)
	}
}

func TestDifferencesAsJSON(t *testing.T) {
	b := krafttest.Named("password-no-secret").Tree()
	log := must(FromTree(t.Context(), b))
	log.setConfig(configRecord{brokerResource, "1", krafttest.PasswordKey, new(krafttest.EncodedPassword())})
	b.State("pay", 1, 2, 2)
	want := `[{"between":"before, log","about":"pay-1","field":"isr","was":[2],"is":[2,3,1]},` +
		`{"between":"before, log","about":"configuration of broker 1","field":"` + krafttest.PasswordKey +
		`","was":"(encoded password)","is":"(encoded text used as the password)"}]`
	if got := must(json.Marshal(Compare("before, log", must(FromTree(t.Context(), b)), log))); string(got) != want {
		t.Errorf("got %s", got)
	}
}
