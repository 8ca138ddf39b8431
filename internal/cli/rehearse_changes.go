package cli

import (
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/zkcontroller/zkcontroller/internal/tools/rehearsal"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// A changeReader returns the change that the flags of cmd describe, and sets the
// options that belong to it. cmd is a subcommand of rehearse or the live command,
// whose flags have the same names.
type changeReader func(cmd *cobra.Command, o *rehearsal.Options) (rehearsal.Change, error)

// parsedFlags reads flags by name. One that the command lacks has its zero value.
type parsedFlags struct{ set *pflag.FlagSet }

func flagsOf(cmd *cobra.Command) parsedFlags { return parsedFlags{cmd.Flags()} }

func (f parsedFlags) text(name string) string {
	if flag := f.set.Lookup(name); flag != nil {
		return flag.Value.String()
	}
	return ""
}

func (f parsedFlags) on(name string) bool { return f.text(name) == "true" }

func (f parsedFlags) number(name string) int64 {
	n, _ := strconv.ParseInt(f.text(name), 10, 64)
	return n
}

func (f parsedFlags) list(name string) []string {
	words, _ := f.set.GetStringArray(name)
	return words
}

func (f parsedFlags) topics() ([]string, error) {
	names := f.list("topic")
	if len(names) == 0 {
		return nil, usageError("no topic: give --topic NAME")
	}
	for _, name := range names {
		if why := kafka.ValidTopicName(name); why != "" {
			return nil, usageError("--topic %q: %s", name, why)
		}
	}
	return names, nil
}

func readReassign(cmd *cobra.Command, o *rehearsal.Options) (rehearsal.Change, error) {
	f := flagsOf(cmd)
	if o.Throttle = f.number("throttle"); o.Throttle <= 0 && o.Throttle != noThrottle {
		return nil, usageError("--throttle %d: give at least 1 byte a second, or leave it out", o.Throttle)
	}
	moves, err := checkPlanFile(cmd, &o.Findings)
	if err == nil {
		o.Sizes, err = readSizes(cmd)
	}
	return rehearsal.Reassign{Moves: moves, Additional: f.on("additional")}, err
}

func readCancel(cmd *cobra.Command, o *rehearsal.Options) (rehearsal.Change, error) {
	if flagsOf(cmd).text(planFlag) == "" {
		return rehearsal.Cancel{}, nil
	}
	moves, err := checkPlanFile(cmd, &o.Findings)
	if err == nil && len(moves)+len(o.Findings) == 0 {
		return nil, usageError("--%s names no partition; leave it out to cancel all moves", planFlag)
	}
	return rehearsal.Cancel{Partitions: partitionsOf(moves)}, err
}

func readElect(cmd *cobra.Command, _ *rehearsal.Options) (rehearsal.Change, error) {
	f := flagsOf(cmd)
	tps, err := electionPartitions(cmd, f.text("topic"), int32(f.number("partition")), f.text("path-to-json-file"), f.on("all-topic-partitions"))
	return rehearsal.Elect{Partitions: tps, Unclean: cmd.Name() == "unclean"}, err
}

func readDelete(cmd *cobra.Command, _ *rehearsal.Options) (rehearsal.Change, error) {
	names, err := flagsOf(cmd).topics()
	return rehearsal.Delete{Topics: names, IfExists: flagsOf(cmd).on("if-exists")}, err
}

func readAlter(cmd *cobra.Command, _ *rehearsal.Options) (_ rehearsal.Change, err error) {
	f := flagsOf(cmd)
	c := rehearsal.Alter{Partitions: int32(f.number("partitions"))}
	for _, key := range f.list("delete-config") {
		c.DeleteConfig = append(c.DeleteConfig, strings.TrimSpace(key))
	}
	if c.Topics, err = f.topics(); err != nil {
		return nil, err
	}
	if c.SetConfig, err = parsePairs(f.list("config")); err != nil { // a list only in topics alter
		return nil, err
	}
	switch c.Assignment, err = parseRows(f.text("replica-assignment")); {
	case err != nil:
		return nil, err
	case c.Partitions == 0 && len(c.SetConfig)+len(c.DeleteConfig) == 0:
		return nil, usageError("nothing to change: give --partitions")
	case c.Assignment != nil && len(c.Assignment) != int(c.Partitions):
		return nil, usageError("--replica-assignment has %d partitions, --partitions says %d", len(c.Assignment), c.Partitions)
	}
	return c, nil
}
