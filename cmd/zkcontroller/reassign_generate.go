package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/brief"
	"github.com/zkcontroller/zkcontroller/internal/placement"
	"github.com/zkcontroller/zkcontroller/internal/planfile"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/reassign"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func reassignGenerate() *cobra.Command {
	cmd := &cobra.Command{
		Use: "generate", Short: "Print the current and a proposed assignment", Args: cobra.NoArgs,
		Long: `Propose to spread the topics' replicas evenly over the listed brokers and their
racks, with the fewest copies that achieve this. The file has this form:

  ` + planfile.TopicsForm,
		Example: `  zkcontroller reassign generate --zookeeper localhost:2181 \
    --topics-to-move-json-file topics.json --broker-list 1,2,3 >plan.json`,
	}
	f := cmd.Flags()
	f.String("topics-to-move-json-file", "", "`FILE` that names the topics; - is standard input")
	list := f.String("broker-list", "", "brokers to move to, such as 1,2,3")
	noRacks := f.Bool("disable-rack-aware", false, "place replicas as if brokers had no racks")
	format, at := formatFlag(cmd), targetFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		names, err := readTopicsToMove(cmd)
		if err != nil {
			return err
		}
		ids, err := parseBrokers(*list)
		if err != nil {
			return err
		}
		return at.act(cmd, func(ctx context.Context, admin clusterAdmin) error {
			now, then, err := generateMoves(ctx, admin, names, ids, *noRacks, cmd.ErrOrStderr())
			if err != nil {
				return err
			}
			return printProposal(cmd, *format, now, then)
		})
	}
	return cmd
}

// generateMoves returns the current and the proposed assignment of topics.
func generateMoves(ctx context.Context, admin clusterAdmin, names []string, ids []kafka.BrokerID, noRacks bool, notes io.Writer) (now, then []zkpaths.Reassignment, _ error) {
	brokers, err := listedBrokers(ctx, admin, ids, noRacks)
	if err != nil {
		return nil, nil, err
	}
	topics, err := admin.describe(ctx, names, false)
	if err != nil {
		return nil, nil, err
	}
	moving, err := admin.ongoing(ctx)
	if err != nil && !errors.Is(err, errMovesUnknown) {
		return nil, nil, err
	}
	now, err = movablePartitions(names, indexTopics(topics), moving, notes)
	if err != nil {
		return nil, nil, err
	}
	then, err = propose(now, brokers)
	return now, then, err
}

func listedBrokers(ctx context.Context, admin clusterReader, ids []kafka.BrokerID, noRacks bool) ([]reassign.BrokerRack, error) {
	live, err := liveBrokers(ctx, admin)
	if err != nil {
		return nil, err
	}
	var brokers []reassign.BrokerRack
	for _, id := range ids {
		b, ok := live[id]
		if !ok {
			return nil, fmt.Errorf("--broker-list: broker %d is not registered", id)
		}
		if noRacks {
			b = reassign.BrokerRack{ID: id}
		}
		brokers = append(brokers, b)
	}
	return brokers, nil
}

// movablePartitions returns the current replicas of the partitions that can be
// moved now, and names the others in notes.
func movablePartitions(names []string, topics topicIndex, moves []ongoing, notes io.Writer) (now []zkpaths.Reassignment, _ error) {
	moving := indexMoves(moves)
	skipped := map[string][]string{}
	skip := func(why, name string) { skipped[why] = append(skipped[why], name) }
	for _, name := range names {
		t, ok := topics[name]
		switch {
		case !ok:
			return nil, fmt.Errorf("topic %s: %w", name, errTopicMissing)
		case t.Deleting:
			skip("marked for deletion", name)
			continue
		case t.Error != "" || len(t.Partitions) == 0:
			return nil, fmt.Errorf("topic %s: %s", name, cmp.Or(t.Error, "it has no partitions"))
		}
		for _, p := range t.Partitions {
			tp := kafka.TopicPartition{Topic: name, Partition: p.Partition}
			switch _, busy := moving[tp]; {
			case busy:
				skip("being moved already", tp.String())
			case p.Leader < 0:
				skip("no leader to copy from", tp.String())
			default:
				now = append(now, zkpaths.Reassignment{Partition: tp, Replicas: p.Replicas})
			}
		}
	}
	for _, why := range slices.Sorted(maps.Keys(skipped)) {
		fmt.Fprintf(notes, "left out, %s: %s\n", why, brief.List(skipped[why]))
	}
	return now, nil
}

func propose(now []zkpaths.Reassignment, brokers []reassign.BrokerRack) ([]zkpaths.Reassignment, error) {
	partitions := make([]placement.Partition, len(now))
	for i, m := range now {
		partitions[i] = placement.Partition{Topic: m.Partition.Topic, Replicas: m.Replicas}
	}
	lists, err := placement.Propose(partitions, brokers)
	if errors.Is(err, placement.ErrMixedRacks) {
		err = fmt.Errorf("%w; set broker.rack on all of them, or give --disable-rack-aware", err)
	}
	if err != nil {
		return nil, fmt.Errorf("--broker-list: %w", err)
	}
	then := slices.Clone(now)
	for i := range then {
		then[i].Replicas = lists[i]
	}
	return then, nil
}

// printProposal prints both plans as Kafka's tool does, and the cost on standard error.
func printProposal(cmd *cobra.Command, format string, now, then []zkpaths.Reassignment) error {
	copies, leaders := 0, 0
	for i, m := range then {
		copies += len(kafka.Without(m.Replicas, now[i].Replicas))
		if len(m.Replicas) > 0 && m.Replicas[0] != now[i].Replicas[0] {
			leaders++
		}
	}
	if copies == 0 {
		fmt.Fprintln(cmd.ErrOrStderr(), "nothing to do: the proposal is the current assignment")
	} else {
		fmt.Fprintf(cmd.ErrOrStderr(), "the proposal copies %s and changes %s\n", counted(copies, "replica"), counted(leaders, "preferred leader"))
	}
	if format != "table" {
		return printData(cmd.OutOrStdout(), format, map[string]planfile.Plan{"current": planfile.Of(now), "proposed": planfile.Of(then)}, nil, nil)
	}
	_, err := fmt.Fprintf(cmd.OutOrStdout(), "%s\n%s\n\n%s\n%s\n", planfile.CurrentHeading, planfile.Of(now).String(), planfile.ProposedHeading, planfile.Of(then).String())
	return err
}
