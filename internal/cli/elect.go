package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/tools/planfile"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/reassign"
)

func electCommand() *cobra.Command {
	group := &cobra.Command{Use: "elect", Short: "Request leader elections", Args: cobra.NoArgs, RunE: requireSubcommand}
	preferred := electOne(false, &cobra.Command{
		Use: "preferred", Short: "Make the first replica the leader where it is in sync",
		Example: "  zkcontroller elect preferred --zookeeper localhost:2181 --all-topic-partitions",
	})
	unclean := electOne(true, &cobra.Command{
		Use: "unclean", Short: "Elect any live replica if there is no leader; may lose records",
		Example: `  zkcontroller elect unclean --bootstrap-server localhost:9092 \
    --topic orders --partition 0`,
		Annotations: map[string]string{brokersOnly: ""},
	})
	group.Example = preferred.Example + "\n" + unclean.Example
	group.AddCommand(preferred, unclean)
	return group
}

func electOne(unclean bool, cmd *cobra.Command) *cobra.Command {
	cmd.Args = cobra.NoArgs
	cmd.Long = cmd.Short + ".\nA file of partitions has this form:\n\n  " + planfile.ElectionForm
	f := cmd.Flags()
	topic := f.String("topic", "", "topic name, with --partition")
	partition := numberFlag[int32](f, "partition", -1, "partition number, with --topic")
	file := f.String("path-to-json-file", "", "`FILE` that names the partitions; - is standard input")
	all := f.Bool("all-topic-partitions", false, "every partition that needs an election")
	m := mutationFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		tps, err := electionPartitions(cmd, *topic, *partition, *file, *all)
		if err != nil {
			return err
		}
		return m.run(cmd, func(ctx context.Context, admin clusterAdmin) (change, error) {
			return prepareElection(ctx, admin, unclean, tps)
		})
	}
	return cmd
}

// electionPartitions returns the partitions that the flags name; nil means all.
func electionPartitions(cmd *cobra.Command, topic string, partition int32, file string, all bool) ([]kafka.TopicPartition, error) {
	ways := 0
	for _, given := range []bool{topic != "", file != "", all} {
		if given {
			ways++
		}
	}
	switch {
	case ways != 1:
		return nil, usageError("give one of --topic with --partition, --path-to-json-file, --all-topic-partitions")
	case all:
		return nil, nil
	case file != "":
		return readElectionFile(cmd)
	case kafka.ValidTopicName(topic) != "":
		return nil, usageError("--topic %q: %s", topic, kafka.ValidTopicName(topic))
	case partition < 0:
		return nil, usageError("--topic needs --partition with a number from 0")
	}
	return []kafka.TopicPartition{{Topic: topic, Partition: partition}}, nil
}

// election is a request with its expected outcome. Dry runs report that outcome, and so does
// byZnode, which gets no response from the controller.
type election struct {
	unclean  bool
	named    []kafka.TopicPartition // nil means all
	needed   []kafka.TopicPartition // to be requested
	unlikely []kafka.TopicPartition // requested by znode although they are expected to fail
	missing  []kafka.TopicPartition
	expected []result
}

// prepareElection returns the change that elects leaders for tps, or for all partitions if tps is nil.
func prepareElection(ctx context.Context, admin clusterAdmin, unclean bool, tps []kafka.TopicPartition) (change, error) {
	kind := "preferred"
	if unclean {
		kind = "unclean"
	}
	e, err := predictElection(ctx, admin, unclean, tps)
	c := change{
		activity: "electing leaders", inDoubt: `the elections may have been held: see "topics describe"`,
		apply: func(ctx context.Context, admin clusterAdmin) ([]result, error) { return admin.elect(ctx, e) },
	}
	for _, tp := range e.needed {
		c.steps = append(c.steps, result{Item: tp.String(), Plan: kind + " election of " + tp.String()})
	}
	if e.unlikely != nil {
		c.notes = []string{"the preferred replica cannot lead now, so expect no change for " + humanize.List(e.unlikely)}
	}
	if unclean { // always confirmed: the controller may find more to do than was predicted
		c.notes = []string{"an unclean election loses the records that only dead replicas have"}
	}
	return c, err
}

// predictElection finds out which of tps need an election, and how each would end. Nil means all.
func predictElection(ctx context.Context, admin clusterReader, unclean bool, tps []kafka.TopicPartition) (election, error) {
	e, all := election{unclean: unclean, named: tps}, tps == nil
	described, err := admin.describe(ctx, topicsOf(tps), all)
	if err != nil && !notAuthorized(err) { // an election needs no right on the topic
		return e, err
	}
	live, err := liveBrokers(ctx, admin)
	if err != nil {
		return e, err
	}
	for _, t := range described {
		if all && !t.Deleting {
			for _, p := range t.Partitions {
				tps = append(tps, kafka.TopicPartition{Topic: t.Name, Partition: p.Partition})
			}
		}
	}
	topics := indexTopics(described)
	for _, tp := range tps {
		p, ok := topics.partition(tp)
		switch {
		case !ok && topics[tp.Topic].Error == kafka.TopicAuthorizationFailed.Error():
			err = nil // only the controller can tell
		case !ok:
			e.missing, err = append(e.missing, tp), kafka.UnknownTopicOrPartition
		case topics[tp.Topic].Deleting:
			err = errors.New("the topic is marked for deletion")
		default:
			err = electionError(p, unclean, live)
		}
		// The result of a znode is that it was written, whatever the controller decides.
		if _, znode := admin.(byZnode); znode && ok && err != nil && !errors.Is(err, kafka.ElectionNotNeeded) {
			e.unlikely, err = append(e.unlikely, tp), nil
		}
		if err == nil {
			e.needed = append(e.needed, tp)
		}
		if !all || !errors.Is(err, kafka.ElectionNotNeeded) {
			e.expected = append(e.expected, electionResult(tp, "asked for", err))
		}
	}
	return e, nil
}

// electionError returns the error that a controller would answer, or nil.
func electionError(p partitionView, unclean bool, live map[kafka.BrokerID]reassign.BrokerRack) error {
	isLive := func(id kafka.BrokerID) bool { _, ok := live[id]; return ok }
	switch {
	case unclean && isLive(p.Leader):
		return kafka.ElectionNotNeeded
	case unclean && slices.ContainsFunc(p.Replicas, isLive):
		return nil
	case unclean, len(p.Replicas) == 0:
		return fmt.Errorf("%w: no replica is live", kafka.EligibleLeadersNotAvailable)
	case p.Leader == p.Replicas[0]:
		return kafka.ElectionNotNeeded
	case !isLive(p.Replicas[0]), !slices.Contains(p.ISR, p.Replicas[0]):
		return fmt.Errorf("%w: broker %d is down or not in sync", kafka.PreferredLeaderNotAvailable, p.Replicas[0])
	}
	return nil
}

func electionResult(tp kafka.TopicPartition, done string, err error) result {
	if errors.Is(err, kafka.ElectionNotNeeded) {
		done, err = "not needed", nil
	}
	return resultOf(tp.String(), done, err)
}
