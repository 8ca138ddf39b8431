package config

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func mustLoad(t *testing.T, src Source) *Config {
	t.Helper()
	c, err := Load(src)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestYAMLValuesAreTakenAsWritten(t *testing.T) {
	for _, text := range []string{"3.0", "0.10", "2.10", "0012", "1e3", "0x1F", "True", "2024-01-02", "99999999999999999999"} {
		c := mustLoad(t, Source{File: write(t, "a.yaml", fmt.Sprintf("inter.broker.protocol.version: 3.0\nbroker.rack: &r %s\nlog.dirs: [%[1]s, *r]\n", text))})
		if c.InterBrokerProtocol != "3.0" || c.Rack != text || strings.Join(c.LogDirs, " ") != text+" "+text {
			t.Errorf("%s: version %q, rack %q, folders %q", text, c.InterBrokerProtocol, c.Rack, c.LogDirs)
		}
	}
}

func TestFormsOfAFile(t *testing.T) {
	little, big := "\xff\xfe", "\xfe\xff"
	for _, b := range []byte("broker.id=5\r\nbroker.rack=s\xfcd\r\n") {
		little, big = little+string([]byte{b, 0}), big+string([]byte{0, b})
	}
	for name, content := range map[string]string{
		"tabs.json":              "{\n\t\"broker.id\": 5,\n\t\"broker\": {\"rack\": \"s\\u00fcd\"}\n}",
		"json-without-extension": `{"broker.id":5,"broker.rack":"süd"}`,
		"yaml-without-extension": "---\nbroker:\n  id: 5\n  rack: süd\n",
		"documents.yaml":         "broker.id: 5\n---\nbroker.rack: süd\n---\n",
		"merge.yml":              "broker:\n  <<: {id: 4, rack: süd}\n  id: 5\n",
		"latin1.properties":      "broker.id=5\nbroker.rack=s\xfcd",
		"continued.properties":   "broker.id=5\r\nbroker.rack=s\\\r\n  \xfcd\r\n",
		"bom.properties":         "\uFEFFbroker.id=5\nbroker.rack=süd\n",
		"utf16le.properties":     little,
		"utf16be.properties":     big,
	} {
		t.Run(name, func(t *testing.T) {
			if c := mustLoad(t, Source{File: write(t, name, content)}); c.BrokerID != 5 || c.Rack != "süd" || !slices.Equal(c.GivenKeys(), []string{"broker.id", "broker.rack"}) {
				t.Errorf("id %d, rack %q, keys %q", c.BrokerID, c.Rack, c.GivenKeys())
			}
		})
	}
	for name, content := range map[string]string{
		"a.toml": "[broker]\nid = 5", "a.xml": "<properties/>", "binary": "PK\x03\x00", "cut.json": `{"broker.id": 5`,
		"cycle.yaml": "a: &x {b: *x}", "properties.yaml": "broker.id=5", "list.json": "[1]",
	} {
		if _, err := Load(Source{File: write(t, name, content)}); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestEscapedSlashesInJSON(t *testing.T) {
	if c := mustLoad(t, Source{File: write(t, "a.json", `{"broker.rack": "a\/b\\/c"}`)}); c.Rack != `a/b\/c` {
		t.Error(c.Rack)
	}
}

func TestErrorsHideSecrets(t *testing.T) {
	for _, value := range []string{"tr0ub", "':tr0ub'", "*tr0ub", "!!int tr0ub", "[[tr0ub]]", "'tr0ub", "{{tr0ub}}"} {
		_, err := Load(Source{File: write(t, "a.yaml", "zkc.zk.digest: "+value)})
		if err == nil || strings.Contains(fmt.Sprintf("%v %#v", err, err), "tr0ub") {
			t.Errorf("%s: %v", value, err)
		}
	}
}

func TestAPasswordThatHasJoinedAnotherValueIsHidden(t *testing.T) {
	for name, rest := range map[string]string{
		"equals.properties": "\\\nssl.key.password=tr0ub",
		"colon.properties":  "\\\nssl.key.password: tr0ub",
		"indented.yaml":     "\n  ssl.key.password:tr0ub",
	} {
		if _, err := Load(Source{File: write(t, name, "broker.id: 1"+rest)}); err == nil || strings.Contains(err.Error(), "tr0ub") {
			t.Errorf("%s: %v", name, err)
		}
		c := mustLoad(t, Source{File: write(t, name, "broker.rack: a"+rest)})
		if strings.Contains(fmt.Sprint(c.Settings()), "tr0ub") {
			t.Errorf("%s: the settings show the password", name)
		}
	}
	reference := Setting{Key: "ssl.key.password", Value: "${file:/run/ssl.key.password:key}"}
	if err := reference.Refuse("no such file", "create it"); !strings.Contains(err.Error(), "no such file") {
		t.Errorf("a reference is not a joined line: %v", err)
	}
}

func TestComputedDefaults(t *testing.T) {
	c := mustLoad(t, Source{File: write(t, "a", "node.id=4\nadvertised.listeners=PLAINTEXT://h:1\n")})
	if c.BrokerID != 4 || fmt.Sprint(c.Listeners) != "[PLAINTEXT://:9092]" {
		t.Errorf("id %d, listeners %v", c.BrokerID, c.Listeners)
	}
	// A controller may be given a broker's file, and an id of its own.
	c = mustLoad(t, Source{File: write(t, "a", "node.id=4\nbroker.id=4\n"), Flags: map[string]Flag{"broker.id": {"broker-id", "2000"}}})
	if c.BrokerID != 2000 || c.Lookup("node.id").Value != "2000" {
		t.Errorf("id %d, %v", c.BrokerID, c.Lookup("node.id"))
	}
}
