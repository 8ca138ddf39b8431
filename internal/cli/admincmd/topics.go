package admincmd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/tools/clusteradmin"
	"github.com/zkcontroller/zkcontroller/internal/tools/errkind"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func topicsCommand() *cobra.Command {
	group := &cobra.Command{
		Use: "topics", Short: "Create, alter, delete, describe and list topics",
		Args: cobra.NoArgs, RunE: cmdutil.RequireSubcommand,
		Example: `  zkcontroller topics create --bootstrap-server localhost:9092 --topic orders
  zkcontroller topics describe --zookeeper localhost:2181`,
	}
	group.AddCommand(topicsCreate(), topicsAlter(), topicsDelete(), topicsDescribe(), topicsList())
	return group
}

const topicConfigUsage = "a topic setting as `KEY=VALUE`; may be repeated (here only ZKC_CONFIG names a configuration file)"

func topicsCreate() *cobra.Command {
	cmd := &cobra.Command{
		Use: "create --topic T", Short: "Create topics", Args: cobra.NoArgs,
		Example: `  zkcontroller topics create --bootstrap-server localhost:9092 --topic orders \
    --partitions 6 --replication-factor 3 --config retention.ms=86400000`,
	}
	f := cmd.Flags()
	names := f.StringArray("topic", nil, "topic name; may be repeated")
	partitions := cmdutil.NumberFlag[int32](f, "partitions", -1, "number of partitions; -1 is num.partitions")
	factor := cmdutil.NumberFlag[int16](f, "replication-factor", -1, "replicas per partition; -1 is default.replication.factor")
	assignment := f.String("replica-assignment", "", "broker ids of each partition, such as 1:2:3,2:3:1 for two partitions")
	settings := f.StringArray("config", nil, topicConfigUsage)
	quiet := f.Bool("if-not-exists", false, "do not fail if a topic exists already")
	m := cmdutil.MutationFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		rows, err := cmdutil.ParseRows(*assignment)
		if err != nil {
			return err
		}
		if rows != nil && (f.Changed("partitions") || f.Changed("replication-factor")) {
			return cmdutil.UsageError("--replica-assignment says how many partitions and replicas there are; leave --partitions and --replication-factor out")
		}
		config, err := cmdutil.ParsePairs(*settings)
		if err != nil {
			return err
		}
		for _, name := range *names {
			if why := kafka.ValidTopicName(name); why != "" {
				return cmdutil.UsageError("--topic %q: %s", name, why)
			}
		}
		return eachTopic(cmd, m, *names, topicChange{
			activity: "creating", done: "created",
			details: append(givenFlags(f, "partitions", "replication-factor", "replica-assignment"), cmdutil.Pairs(config)...),
			apply: func(ctx context.Context, admin clusteradmin.Admin, name string) error {
				err := admin.CreateTopic(ctx, clusteradmin.NewTopic{Name: name, Partitions: int(*partitions), ReplicationFactor: int(*factor), Assignment: rows, Config: config})
				if *quiet && errors.Is(err, clusteradmin.ErrTopicExists) {
					return errUnchanged
				}
				return err
			},
		})
	}
	return cmd
}

func topicsAlter() *cobra.Command {
	cmd := &cobra.Command{
		Use: "alter --topic T", Short: "Add partitions; change a topic's configuration", Args: cobra.NoArgs,
		Example: `  zkcontroller topics alter --bootstrap-server localhost:9092 --topic orders \
    --partitions 12 --config min.insync.replicas=2 --delete-config retention.ms`,
	}
	f := cmd.Flags()
	names := f.StringArray("topic", nil, "topic name; may be repeated")
	partitions := cmdutil.NumberFlag[int32](f, "partitions", 0, "new number of partitions; it can only grow")
	assignment := f.String("replica-assignment", "", "broker ids of all partitions, old and new, such as 1:2,2:1")
	settings := f.StringArray("config", nil, topicConfigUsage)
	drop := f.StringArray("delete-config", nil, "`KEY` to reset to its default; may be repeated")
	m := cmdutil.MutationFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		set, err := cmdutil.ParsePairs(*settings)
		if err != nil {
			return err
		}
		count, configures := int(*partitions), len(set)+len(*drop) > 0
		rows, err := cmdutil.ParseRows(*assignment)
		switch {
		case err != nil:
			return err
		case count == 0 && !configures:
			return cmdutil.UsageError("nothing to alter: give --partitions, --config or --delete-config")
		case rows != nil && len(rows) != count:
			return cmdutil.UsageError("--replica-assignment has %d partitions, --partitions says %d", len(rows), count)
		}
		details := append(givenFlags(f, "partitions", "replica-assignment"), cmdutil.Pairs(set)...)
		for i, key := range *drop {
			(*drop)[i] = strings.TrimSpace(key)
			details = append(details, "delete-config="+(*drop)[i])
		}
		harm := "a wrong setting can lose committed offsets or transaction states"
		if count != 0 {
			harm = "with more partitions, restarted brokers look for offsets or transactions in the wrong ones"
		}
		return eachTopic(cmd, m, *names, topicChange{
			activity: "altering", done: "altered", details: details, harm: harm,
			apply: func(ctx context.Context, admin clusteradmin.Admin, name string) (err error) {
				if configures && count != 0 { // a refusal must not leave half of the change
					err = admin.DryRun().AddPartitions(ctx, name, count, rows)
				}
				if err == nil && configures {
					err = admin.AlterConfig(ctx, name, set, *drop)
				}
				if err == nil && count != 0 {
					err = admin.AddPartitions(ctx, name, count, rows)
				}
				return err
			},
		})
	}
	return cmd
}

func topicsDelete() *cobra.Command {
	cmd := &cobra.Command{
		Use: "delete --topic T", Short: "Mark topics for deletion", Args: cobra.NoArgs,
		Example: "  zkcontroller topics delete --zookeeper localhost:2181 --topic orders --dry-run",
	}
	names := cmd.Flags().StringArray("topic", nil, "topic name; may be repeated")
	quiet := cmd.Flags().Bool("if-exists", false, "do not fail if a topic does not exist")
	m := cmdutil.MutationFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return eachTopic(cmd, m, *names, topicChange{
			activity: "deleting", done: "marked for deletion", details: []string{"and all its data"},
			harm: "the committed offsets or transaction states in it will be lost",
			apply: func(ctx context.Context, admin clusteradmin.Admin, name string) error {
				err := admin.DeleteTopic(ctx, name)
				if *quiet && errors.Is(err, clusteradmin.ErrTopicMissing) {
					return errUnchanged
				}
				return err
			},
		})
	}
	return cmd
}

// givenFlags returns NAME=VALUE for those of the flags that the user gave.
func givenFlags(f *pflag.FlagSet, names ...string) []string {
	var words []string
	for _, name := range names {
		if f.Changed(name) {
			words = append(words, name+"="+f.Lookup(name).Value.String())
		}
	}
	return words
}

// topicChange is what a command does to each of its topics.
type topicChange struct {
	activity, done string
	details        []string // follow the topic's name in the plan
	harm           string   // what the change does to an internal topic
	apply          func(ctx context.Context, admin clusteradmin.Admin, name string) error
}

// errUnchanged is returned by a topicChange that finds nothing to do.
var errUnchanged = errors.New(clusteradmin.ResultUnchanged)

// eachTopic applies t to every topic. Only an error about ZooKeeper or the
// cluster as a whole stops it.
func eachTopic(cmd *cobra.Command, m *cmdutil.Mutation, names []string, t topicChange) error {
	if len(names) == 0 {
		return cmdutil.UsageError("no topic: give --topic NAME")
	}
	c := clusteradmin.Change{Activity: t.activity + " " + humanize.List(names), InDoubt: `the change may have been made: see "topics describe"`}
	for _, name := range names {
		words := append([]string{cmd.Name(), "topic", name}, t.details...)
		c.Steps = append(c.Steps, clusteradmin.Result{Item: name, Plan: strings.Join(words, " ")})
		if t.harm != "" && (clusteradmin.Topic{Name: name}).Internal() {
			c.Notes = append(c.Notes, "note: "+name+" is one of Kafka's internal topics:", "  "+t.harm)
		}
	}
	c.Apply = func(ctx context.Context, admin clusteradmin.Admin) (results []clusteradmin.Result, _ error) {
		for _, name := range names {
			switch err := t.apply(ctx, admin, name); {
			case errors.Is(err, errUnchanged):
				results = append(results, clusteradmin.Result{Item: name, Result: clusteradmin.ResultUnchanged})
			case clusteradmin.OutcomeUnknown(ctx, err), errkind.Of(err) == errkind.Refused:
				return results, fmt.Errorf("%s: %w", name, err)
			default:
				results = append(results, clusteradmin.ResultOf(name, t.done, err))
			}
		}
		return results, nil
	}
	return m.Run(cmd, func(context.Context, clusteradmin.Admin) (clusteradmin.Change, error) { return c, nil })
}
