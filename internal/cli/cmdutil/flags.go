package cmdutil

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// FormatFlag adds -o table|json|yaml.
func FormatFlag(cmd *cobra.Command) *string {
	format := "table"
	cmd.Flags().VarP((*formatValue)(&format), "output", "o", "table, json or yaml")
	return &format
}

// Formats are the values of --output.
var Formats = []string{"table", "json", "yaml"}

// formatValue refuses an unknown format before the command changes anything.
type formatValue string

func (v *formatValue) String() string { return string(*v) }
func (v *formatValue) Type() string   { return "string" }

func (v *formatValue) Set(s string) error {
	if !slices.Contains(Formats, s) {
		return errors.New("give table, json or yaml")
	}
	*v = formatValue(s)
	return nil
}

// ParseRows parses a replica assignment such as 1:2:3,2:3:1. It returns nil for "".
func ParseRows(s string) ([][]kafka.BrokerID, error) {
	if s == "" {
		return nil, nil
	}
	var rows [][]kafka.BrokerID
	for _, part := range strings.Split(s, ",") {
		var row []kafka.BrokerID
		for _, word := range strings.Split(part, ":") {
			id, ok := zkpaths.ParseBrokerID(strings.TrimSpace(word))
			if !ok {
				return nil, UsageError("--replica-assignment: %q is not a broker id; the form is 1:2:3,2:3:1", word)
			}
			row = append(row, id)
		}
		rows = append(rows, row)
		if err := checkRow(row, len(rows[0])); err != nil {
			return nil, UsageError("--replica-assignment, partition %d: %w", len(rows)-1, err)
		}
	}
	return rows, nil
}

// checkRow returns an error unless row has factor distinct, valid broker ids.
func checkRow(row []kafka.BrokerID, factor int) error {
	if len(row) == 0 {
		return errors.New("no replicas")
	}
	if len(row) != factor {
		return fmt.Errorf("%d replicas, the first partition has %d", len(row), factor)
	}
	seen := map[kafka.BrokerID]bool{}
	for _, id := range row {
		if id < 0 {
			return fmt.Errorf("broker %d: ids start at 0", id)
		}
		if seen[id] {
			return fmt.Errorf("broker %d twice", id)
		}
		seen[id] = true
	}
	return nil
}

// ParsePairs parses KEY=VALUE arguments and trims both parts, as Kafka's tool does.
func ParsePairs(words []string) (map[string]string, error) {
	m := map[string]string{}
	for _, w := range words {
		key, value, ok := strings.Cut(w, "=")
		if key = strings.TrimSpace(key); !ok || key == "" {
			return nil, UsageError("--set %q: give KEY=VALUE", w)
		}
		m[key] = strings.TrimSpace(value)
	}
	return m, nil
}

// ParseBrokers parses --broker-list: 1,2,3, or [1,2,3] as lists are printed.
func ParseBrokers(list string) ([]kafka.BrokerID, error) {
	var out []kafka.BrokerID
	ids := list
	if strings.HasPrefix(list, "[") && strings.HasSuffix(list, "]") {
		ids = list[1 : len(list)-1]
	}
	for word := range strings.SplitSeq(ids, ",") {
		id, err := strconv.ParseInt(strings.TrimSpace(word), 10, 32)
		if err != nil || id < 0 || slices.Contains(out, kafka.BrokerID(id)) {
			return nil, UsageError("--broker-list %q: want different ids such as 1,2,3", list)
		}
		out = append(out, kafka.BrokerID(id))
	}
	return out, nil
}

// keyAnnotation links a flag to the configuration key that it sets.
const keyAnnotation = "configuration-key"

// KeyFlag adds a flag that sets a configuration key.
func KeyFlag(f *pflag.FlagSet, name, key, usage string) {
	f.String(name, "", usage+" ("+key+")")
	linkToKey(f, name, key)
}

// KeySwitch is KeyFlag for a key that is true or false. The help shows the key's default.
func KeySwitch(f *pflag.FlagSet, name, key, usage string) {
	k, _ := configkeys.Find(key)
	f.Bool(name, k.Default == "true", usage+" ("+key+")")
	linkToKey(f, name, key)
}

func linkToKey(f *pflag.FlagSet, name, key string) {
	if err := f.SetAnnotation(name, keyAnnotation, []string{key}); err != nil {
		panic(err) // the caller has just added the flag
	}
}

// ZooKeeperFlag adds --zookeeper and --zk-tls-config-file.
func ZooKeeperFlag(f *pflag.FlagSet) {
	KeyFlag(f, "zookeeper", "zookeeper.connect", "HOST:PORT[,...][/chroot]")
	f.String(ZKTLSFlag, "", "properties `file` with the zookeeper.ssl.* keys")
}

// ParsedFlags reads flags by name. One that the command lacks has its zero value.
type ParsedFlags struct{ Set *pflag.FlagSet }

func (f ParsedFlags) Text(name string) string {
	if flag := f.Set.Lookup(name); flag != nil {
		return flag.Value.String()
	}
	return ""
}

func (f ParsedFlags) On(name string) bool { return f.Text(name) == "true" }

func (f ParsedFlags) Number(name string) int64 {
	n, _ := strconv.ParseInt(f.Text(name), 10, 64)
	return n
}

func (f ParsedFlags) List(name string) []string {
	if flag := f.Set.Lookup(name); flag != nil {
		if list, ok := flag.Value.(pflag.SliceValue); ok {
			return list.GetSlice() // GetStringArray would drop a single empty word
		}
	}
	return nil
}

// FlagsOf gives access to the flags of cmd by name.
func FlagsOf(cmd *cobra.Command) ParsedFlags { return ParsedFlags{cmd.Flags()} }

// ParseIDs parses a list such as 1-3,7.
func ParseIDs(list string) ([]kafka.BrokerID, error) {
	var ids []kafka.BrokerID
	for _, part := range strings.Split(list, ",") {
		low, high, isRange := strings.Cut(strings.TrimSpace(part), "-")
		from, err := strconv.ParseInt(low, 10, 32)
		to := from
		if isRange && err == nil {
			to, err = strconv.ParseInt(high, 10, 32)
		}
		if err != nil || to < from || to-from > 100_000 {
			return nil, UsageError("--ids %q: want ids and ranges such as 1-3,7", list)
		}
		for id := from; id <= to; id++ {
			if slices.Contains(ids, kafka.BrokerID(id)) {
				return nil, UsageError("--ids %q: %d is named twice", list, id)
			}
			ids = append(ids, kafka.BrokerID(id))
		}
	}
	return ids, nil
}
