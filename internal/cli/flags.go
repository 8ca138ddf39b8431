package cli

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// formatFlag adds -o table|json|yaml.
func formatFlag(cmd *cobra.Command) *string {
	format := "table"
	cmd.Flags().VarP((*formatValue)(&format), "output", "o", "table, json or yaml")
	return &format
}

var formats = []string{"table", "json", "yaml"}

// formatValue refuses an unknown format before the command changes anything.
type formatValue string

func (v *formatValue) String() string { return string(*v) }
func (v *formatValue) Type() string   { return "string" }

func (v *formatValue) Set(s string) error {
	if !slices.Contains(formats, s) {
		return errors.New("give table, json or yaml")
	}
	*v = formatValue(s)
	return nil
}

// numberFlag adds an integer flag that rejects values outside the range of T.
func numberFlag[T int16 | int32 | int64](f *pflag.FlagSet, name string, value T, usage string) *T {
	v := &numberValue[T]{value}
	f.Var(v, name, usage)
	return &v.n
}

type numberValue[T int16 | int32 | int64] struct{ n T }

func (v *numberValue[T]) String() string { return fmt.Sprint(v.n) }
func (v *numberValue[T]) Type() string   { return "int" }

func (v *numberValue[T]) Set(s string) error {
	n, err := strconv.ParseInt(strings.TrimSpace(s), 0, 64)
	switch {
	case errors.Is(err, strconv.ErrSyntax):
		return errors.New("give a whole number, in digits only")
	case err != nil, int64(T(n)) != n:
		return errors.New("the number is too large")
	}
	v.n = T(n)
	return nil
}

// parseRows parses a replica assignment such as 1:2:3,2:3:1. It returns nil for "".
func parseRows(s string) ([][]kafka.BrokerID, error) {
	if s == "" {
		return nil, nil
	}
	var rows [][]kafka.BrokerID
	for _, part := range strings.Split(s, ",") {
		var row []kafka.BrokerID
		for _, word := range strings.Split(part, ":") {
			id, ok := zkpaths.ParseBrokerID(strings.TrimSpace(word))
			if !ok {
				return nil, usageError("--replica-assignment: %q is not a broker id; the form is 1:2:3,2:3:1", word)
			}
			row = append(row, id)
		}
		rows = append(rows, row)
		if err := checkRow(row, len(rows[0])); err != nil {
			return nil, usageError("--replica-assignment, partition %d: %w", len(rows)-1, err)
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
	for i, id := range row {
		if id < 0 {
			return fmt.Errorf("broker %d: ids start at 0", id)
		}
		if slices.Contains(row[:i], id) {
			return fmt.Errorf("broker %d twice", id)
		}
	}
	return nil
}

// parsePairs parses KEY=VALUE arguments and trims both parts, as Kafka's tool does.
func parsePairs(words []string) (map[string]string, error) {
	m := map[string]string{}
	for _, w := range words {
		key, value, ok := strings.Cut(w, "=")
		if key = strings.TrimSpace(key); !ok || key == "" {
			return nil, usageError("--config %q is not KEY=VALUE; under topics, ZKC_CONFIG names a configuration file", w)
		}
		m[key] = strings.TrimSpace(value)
	}
	return m, nil
}

func parseBrokers(list string) ([]kafka.BrokerID, error) {
	var out []kafka.BrokerID
	for _, word := range strings.Split(list, ",") {
		id, err := strconv.ParseInt(strings.TrimSpace(word), 10, 32)
		if err != nil || id < 0 || slices.Contains(out, kafka.BrokerID(id)) {
			return nil, usageError("--broker-list %q: want different ids such as 1,2,3", list)
		}
		out = append(out, kafka.BrokerID(id))
	}
	return out, nil
}
