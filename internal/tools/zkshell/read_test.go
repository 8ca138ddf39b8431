package zkshell

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestGet(t *testing.T) {
	for _, tt := range []struct{ path, data, want string }{
		{"/brokers/topics/a/partitions/0/state", `{"version":1,"leader":-1,"leader_epoch":2,"controller_epoch":5,"isr":[11, 12]}`,
			"  \"isr\": [11,12]\n}\nno leader, epoch 2, ISR [11,12]; controller epoch 5\nversion 0, persistent, written 2026-01-05 03:12:07 UTC\n"},
		{"/brokers/topics/kafka-acl", `{"partitions":{"0":[1]}}`, `"0": [1]`},
		{"/brokers/topics/a", "", "topic-without-data"},
		{"/brokers/ids/1", `{"version":1,"host":"\u001b[2J","port":1}`, "broker 1 at"},
		{"/controller", `{"version":2,"brokerid":500,"timestamp":"1","kraftControllerEpoch":4}`, "KRaft node 500"},
		{"/config/changes/c", `{"version":2,"entity_path":"topics/a"}`, "settings for topics/a"},
		{"/config/brokers/1", `{"version":1,"config":{"ssl.key.password":"hush","log.dirs":"[ 1 ]"}}`, `"log.dirs": "[ 1 ]"`},
		{"/config/brokers/1", `{"version":1,"config":{"datadog.apikey":"hush"}}`, "left out: datadog.apikey"},
		{"/config/brokers/1", `{"version":1,"config":{"ssl.key.password":["hush"]}}`, "wrong-type"},
		{"/config/brokers/1", `{"password":hush`, "invalid-json"},
		{"/kafka/config/users/x", "hush", "(left out)"},
		{"/kafka/delegation_token/tokens/x", "hush", "(left out)"},
		{"/x", "a\x1b[2J\nb", "a\\x1b[2J\nb\n"},
		{"/x", "\xff\x1b", `\xff\x1b`},
	} {
		g := treetest.New()
		g.Set(tt.path, []byte(tt.data))
		n, err := Get(t.Context(), g, tt.path)
		encoded, _ := json.Marshal(n)
		if got := fmt.Sprint(n, string(encoded)); !strings.Contains(got, tt.want) || strings.Contains(got, "hush") || strings.Contains(got, "\x1b") {
			t.Errorf("%s: got %q, %v; want %q", tt.path, got, err, tt.want)
		}
	}
}

func TestTree(t *testing.T) {
	tree, want := zkmeta.NewTree(), "/\n  a\n"
	for i := range 25 {
		tree.Put(zkmeta.Znode{Path: fmt.Sprintf("/a/%d/x", i)})
		if i < 20 {
			want += fmt.Sprintf("    %d (1 child)\n", i)
		}
	}
	tree.Put(zkmeta.Znode{Path: "/b", Code: zkpaths.NoAuth})
	want += "    and 5 more\n  b (" + zkpaths.NoAuth.String() + ")\n"
	if got, err := Tree(t.Context(), serve(t, tree), "/", 2); err != nil || !strings.HasPrefix(got.String(), want) {
		t.Errorf("got %v, %v; want %s", got, err, want)
	}
}

type digestACL struct{ zkmeta.Source }

func (digestACL) ACL(context.Context, string) ([]zkmeta.ACL, zkpaths.Code, error) {
	return []zkmeta.ACL{{Perms: zkwire.PermWrite | zkwire.PermDelete, Scheme: "digest", ID: "kafka:hash"}}, zkpaths.OK, nil
}

func TestACLHidesPasswordHashes(t *testing.T) {
	if got, err := ACL(t.Context(), digestACL{}, "/"); err != nil || got.String() != "digest:kafka          write, delete\n" {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestFromFile(t *testing.T) {
	for _, text := range []string{"7", "7\n", "\ufeff7\r\n", "\xff\xfe7\x00\r\x00\n\x00"} {
		if got, other := FromFile(zkpaths.ControllerEpoch, []byte(text)), FromFile("/app", []byte(text)); string(got) != "7" || string(other) != text {
			t.Errorf("%q became %q for Kafka and %q elsewhere", text, got, other)
		}
	}
}

func TestEditor(t *testing.T) {
	g := treetest.Healthy()
	g.Set("/two words/x", nil)
	var screen strings.Builder
	keys := "g\t/b\tt\tp\t\r" + "y\r" + "\x1b[A\r" + "delete /x\x1b[D\x03" + "ls /t\t\t\r" + "ls /brokers/ids/\t\t\r"
	e := NewEditor(strings.NewReader(keys), &screen, []string{"get", "ls"}, func(prefix string) []string { return Complete(t.Context(), g, prefix) })
	for _, want := range []string{"get /brokers/topics/pay/", "y", "get /brokers/topics/pay/", "", `ls /two\ words/x `, "ls /brokers/ids/1"} {
		read := e.ReadLine
		if want == "y" {
			read = func() (string, error) { return e.Ask("? ") }
		}
		if got, err := read(); got != want || err != nil {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
	}
	if !strings.Contains(screen.String(), "11, 12, 13\r\n") {
		t.Errorf("the choices were not listed: %q", &screen)
	}
}
