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

var rewrite = flag.Bool("rewrite", false, "write the tables of docs/reference/configuration.md")

func TestManualIsCurrent(t *testing.T) {
	const path = "../../../docs/reference/configuration.md"
	const marker = "<!-- generated from internal/rules/configkeys -->\n"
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
	for k := range All() {
		if row := fmt.Sprintf("| %s | %s |", code(k.Name), defaultOf(k)); k.Is(Own) && !strings.Contains(prose, row) {
			t.Errorf("%s has no row that begins with %s", path, row)
		}
	}
}

func manual() string {
	var b strings.Builder
	var used []Key
	var harmless, ofTopics []string
	for k := range All() {
		switch {
		case k.Is(Own):
		case k.By != 0:
			used = append(used, k)
		case k.Is(Harmless):
			harmless = append(harmless, code(k.Name))
		case k.Topic != "":
			ofTopics = append(ofTopics, code(k.Topic))
		}
	}
	writeUsed(&b, used)
	writeRefused(&b)
	fmt.Fprintf(&b, "\n## Keys that are silently ignored\n\nThese keys only tune Kafka's threads, buffers and metrics, or set bounds for other keys:\n\n%s\n", strings.Join(harmless, ",\n"))
	slices.Sort(ofTopics)
	fmt.Fprintf(&b, "\nYou can set these keys on a topic, but emulated brokers do not act on them:\n\n%s\n", strings.Join(ofTopics, ",\n"))
	return b.String()
}

// writeUsed writes one table for each set of parts, with a second one for its dynamic keys.
func writeUsed(b *strings.Builder, keys []Key) {
	tables := map[string]string{}
	slices.SortFunc(keys, func(a, b Key) int { return strings.Compare(a.Name, b.Name) })
	for _, k := range keys {
		title, head, row := "Used by "+partNames(k.By), "| key | default |\n|---|---|", fmt.Sprintf("| %s | %s |", code(k.Name), defaultOf(k))
		if k.Is(Listed | Dynamic) {
			title, head, row = title+" (dynamic)", "| key | default | topic key that overrides it |\n|---|---|---|", row+" "+code(k.Topic)+" |"
		}
		tables[title] = cmp.Or(tables[title], head) + "\n" + row
	}
	for _, title := range slices.Sorted(maps.Keys(tables)) {
		fmt.Fprintf(b, "\n### %s\n\n%s\n", title, tables[title])
	}
}

// writeRefused writes one row for all keys that the same parts refuse for the same reason.
func writeRefused(b *strings.Builder) {
	b.WriteString("\n## Refused keys\n\nThese keys keep a node from starting, unless they are empty or have Kafka's default. A node that does not use TLS,\n" +
		"SASL or an authorizer only warns about the keys of the feature that it does not use.\n\n| key | refused by | reason |\n|---|---|---|\n")
	all := maps.Clone(refusals)
	maps.Copy(all, securityRefusals)
	names := map[string][]string{}
	var rows []string
	for _, name := range slices.Sorted(maps.Keys(all)) {
		row := partNames(all[name].By) + " | " + all[name].Reason
		if byName()[name].By&SecuredFixture != 0 {
			row += "; a fixture with a secured listener accepts the key"
		}
		if names[row] == nil {
			rows = append(rows, row)
		}
		names[row] = append(names[row], code(name))
	}
	for _, row := range rows {
		fmt.Fprintf(b, "| %s | %s |\n", strings.Join(names[row], ", "), row)
	}
}

func defaultOf(k Key) string { return cmp.Or(strings.ReplaceAll(k.Default, ",", ", "), "none") }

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
		{Controller, "the controller"}, {Run, "`run`"}, {Brokers, "emulated brokers"}, {brokerCommand, "`broker`"},
		{OneBroker, "`broker --config`"}, {ManyBrokers, "`broker --ids`"}, {ZooKeeperClient, "connections to ZooKeeper"},
		{Dev, "`dev`"}, {SecuredFixture, "a fixture with a secured listener"}, {Tools, "the tools"}, {Port, "nodes with a listener"},
	} {
		if parts&p.parts == p.parts {
			names = append(names, p.name)
			parts &^= p.parts
		}
	}
	return strings.Join(names, " and ")
}
