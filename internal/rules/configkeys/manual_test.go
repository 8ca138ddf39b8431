package configkeys

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
)

var rewrite = flag.Bool("rewrite", false, "write the tables of docs/configuration.md")

func TestManualIsCurrent(t *testing.T) {
	const path = "../../../docs/configuration.md"
	const marker = "<!-- The rest is generated: go test ./internal/rules/configkeys -rewrite -->\n"
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	prose, tables, _ := strings.Cut(string(data), marker)
	if *rewrite {
		if err := os.WriteFile(path, []byte(prose+marker+manual()), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if tables != manual() {
		t.Errorf("%s is out of date: go test ./internal/rules/configkeys -rewrite", path)
	}
}

func manual() string {
	var b strings.Builder
	b.WriteString("\n### Keys with an effect\n\n| key | default | used by | topic key |\n|---|---|---|---|\n")
	var harmless, ofTopics []string
	for k := range All() {
		switch {
		case k.By != 0:
			name := code(k.Name)
			if k.Is(Listed | Dynamic) {
				name += `\*`
			}
			fmt.Fprintf(&b, "| %s | %s | %s | %s |\n", name, cmp.Or(strings.ReplaceAll(k.Default, ",", ", "), "–"), partNames(k.By), code(k.Topic))
		case k.Is(Harmless):
			harmless = append(harmless, code(k.Name))
		case k.Topic != "":
			ofTopics = append(ofTopics, code(k.Topic))
		}
	}
	b.WriteString("\n### Refused keys\n\nAn empty value and Kafka's default are accepted. So are the keys of TLS, SASL\nor an authorizer on a node that does not use them.\n\n| key | refused by | reason |\n|---|---|---|\n")
	refusals := maps.Clone(refusals)
	maps.Copy(refusals, securityRefusals)
	for _, name := range slices.Sorted(maps.Keys(refusals)) {
		fmt.Fprintf(&b, "| %s | %s | %s |\n", code(name), partNames(refusals[name].By), refusals[name].Reason)
	}
	fmt.Fprintf(&b, "\n### Harmless keys\n\n%s\n", strings.Join(harmless, "\n"))
	slices.Sort(ofTopics)
	fmt.Fprintf(&b, "\n### Topic keys without effect on emulated brokers\n\n%s\n", strings.Join(ofTopics, "\n"))
	return b.String()
}

func code(s string) string {
	if s == "" {
		return ""
	}
	return "`" + s + "`"
}

func partNames(parts Parts) string {
	var names []string
	for _, p := range []struct {
		parts Parts
		name  string
	}{
		{Everything, "all commands"}, {Controller, "controller"}, {Run, "`run`"}, {Brokers, "brokers"}, {brokerCommand, "`broker`"},
		{OneBroker, "`broker --config`"}, {ManyBrokers, "`broker --ids`"}, {ZooKeeperClient, "ZooKeeper client"}, {Dev, "`dev`"}, {Tools, "tools"}, {Port, "listeners"},
	} {
		if parts&p.parts == p.parts {
			names = append(names, p.name)
			parts &^= p.parts
		}
	}
	return strings.Join(names, ", ")
}
