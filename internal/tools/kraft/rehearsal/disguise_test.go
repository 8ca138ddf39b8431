package rehearsal

import (
	"encoding/base64"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	_ "github.com/zkcontroller/zkcontroller/internal/tests/fixedseed"
	"github.com/zkcontroller/zkcontroller/internal/tests/krafttest"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/password"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/readiness"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func disguised(tree *zkmeta.Tree) *zkmeta.Tree {
	return newDisguise(map[kafka.BrokerID]int32{1: 101, 2: 102, 3: 103}, "PLAINTEXT", &passwords{madeUp: "made-up", trust: true}).tree(tree)
}

// Each @ stands for an address or a secret.
func TestNothingPrivateIsCopied(t *testing.T) {
	config := func(key, value string) string { return string(zkpaths.EncodeConfig(map[string]string{key: value})) }
	for _, private := range []string{"k9.example.net", "192.0.2.7", "2001:db8::7", "hunter2secret"} {
		for _, z := range [][2]string{
			{"/brokers/ids/1", `{"version":4,"host":"@","port":1,"rack":"@","endpoints":["SSL://@:1"],"more":"@"}`},
			{"/brokers/ids/1", `{"version":1,"host":"@","port":1}`},
			{"/brokers/ids/1", `{"version":5,"endpoints":["PLAINTEXT://@:1`},
			{"/brokers/ids/01", `@:9092`},
			{"/brokers/ids/@", `@`},
			{"/brokers/ids/1/@", `@`},
			{"/brokers/old-ids/1", `@`},
			{"/brokers", `@`},
			{"/config/brokers/@", config("listeners", "A://@:1")},
			{"/config/brokers/1", config("advertised.listeners", "A://@:1,B://[@]:2,@")},
			{"/config/brokers/1", config("advertised.listeners=A://@:1", "")},
			{"/config/brokers/1", config("ssl.key.password", "@")},
			{"/config/brokers/1", config("listener.name.a.plain.sasl.jaas.config", `Module required password="@";`)},
			{"/config/brokers/1", config("a", "1") + "@"},
			{"/config/brokers/1", `{"version":1,"config":{"listeners":"A://@`},
			{"/config/brokers/1", `{"version":1,"config":{"a":["@"],"b":"@","b":"1"},"c":"@"}`},
			{"/config/brokers/<default>", config("max.connections.per.ip.overrides", "@:5")},
			{"/config/brokers/<default>", config("metric.reporters", "@")},
			{"/config/topics/pay", config("plugin.server", "@")},
			{"/config/ips/@", config("connection_creation_rate", "5")},
			{"/config/changes/config_change_0000000001", `{"version":2,"entity_path":"ips/@"}`},
			{"/config/users/bob", config("SCRAM-SHA-512", "salt=@,stored_key=@,@,password=@,iterations=@")},
			{"/config/users/bob", config("SCRAM-SHA-1", "salt=@")},
			{"/kafka-acl/Topic/pay", `{"version":1,"acls":[{"principal":"User:CN=@\,x","host":"@"}]}`},
			{"/kafka-acl/DelegationToken/@", `{"version":1,"acls":[]}`},
			{"/delegation_token/tokens/@", `{"version":3,"owner":"User%3A@","tokenId":"@"}`},
			{"/delegation_token/token_changes/token_change_0000000001", `@`},
		} {
			tree := krafttest.Base()
			tree.Set(strings.ReplaceAll(z[0], "@", private), []byte(strings.ReplaceAll(z[1], "@", private)))
			for got := range disguised(tree.Tree).Below("/") {
				if text := got.Path + " " + string(got.Data); strings.Contains(text, private) || strings.Contains(text, "example.net") {
					t.Errorf("with %s, the copy has %s", z, text)
				}
			}
		}
	}
}

// TestDamageSurvivesTheDisguise lets the check judge each tree and its copy.
func TestDamageSurvivesTheDisguise(t *testing.T) {
	findings := func(tree *zkmeta.Tree) (names []string) {
		r, err := readiness.Check(t.Context(), tree, readiness.Options{})
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range r.Findings {
			if slices.Contains(readiness.Names(), f.Name) {
				names = append(names, f.Name)
			}
		}
		return names
	}
	for _, d := range krafttest.Damaged() {
		if d.Name == "znode-near-limit" {
			continue // a megabyte is slow; value-too-long also depends on a length
		}
		if want, got := findings(d.Tree().Tree), findings(disguised(d.Tree().Tree)); !slices.Equal(got, want) {
			t.Errorf("%v: the copy has %v, the original %v", d, got, want)
		}
	}
}

func TestScrambleKeepsTheForm(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.StringMatching(`[aZ9+/]{0,8}[= é_]{0,2}a?`).Draw(t, "text")
		got := scramble(text)
		_, was := base64.StdEncoding.DecodeString(text)
		_, is := base64.StdEncoding.DecodeString(got)
		if len(got) != len(text) || (was == nil) != (is == nil) {
			t.Errorf("%q became %q", text, got)
		}
	})
	got := scrambleFields("salt=c2FsdA==,stored_key=a?,iterations=4096")
	if !regexp.MustCompile(`^salt=\w{6}==,stored_key=\w!,iterations=4096$`).MatchString(got) {
		t.Error(got)
	}
}

func TestPasswordsDecryptAsTheOriginalsDo(t *testing.T) {
	good := krafttest.EncodedPassword()
	gcm := strings.Replace(good, "CBC/PKCS5Padding", "GCM/NoPadding", 1)
	for name, c := range map[string]struct {
		p           passwords
		value, want string
	}{
		"right secret":              {passwords{real: krafttest.EncoderSecret}, good, "fits true, assumed 0"},
		"wrong secret":              {passwords{real: "other"}, good, "fits false, assumed 0"},
		"no file":                   {passwords{trust: true}, good, "fits true, assumed 1"},
		"snapshot":                  {passwords{real: "other", redacted: true}, "", "fits true, assumed 1"},
		"unknown cipher":            {passwords{real: "other"}, gcm, "fits true, assumed 1"},
		"differs from the brokers'": {passwords{real: "other", rejected: []string{"/p"}}, gcm, "fits false, assumed 0"},
		"cut off":                   {passwords{trust: true}, good[:200], "malformed"},
		"not Base64":                {passwords{trust: true}, strings.Replace(good, "salt:", "salt:?", 1), "malformed"},
		"clear text":                {passwords{trust: true}, krafttest.Password, "malformed"},
	} {
		c.p.madeUp = "made-up"
		value, got := c.p.replace("/p", c.value), "malformed"
		if encoded, ok := password.Parse(value); ok && encoded.Plausible() {
			fits, _ := encoded.Try("made-up")
			got = fmt.Sprintf("fits %v, assumed %d", fits, len(c.p.unverified))
		}
		if got != c.want || value == c.value || c.value == good && len(value) != len(good) {
			t.Errorf("%s: %s, want %s: %s", name, got, c.want, value)
		}
	}
}
