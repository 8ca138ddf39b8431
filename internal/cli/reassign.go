package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tools/planfile"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/reassign"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func reassignCommand() *cobra.Command {
	group := &cobra.Command{
		Use: "reassign", Short: "Move replicas between brokers, with Kafka's JSON files",
		Args: cobra.NoArgs, RunE: requireSubcommand,
		Example: `  export ZKC_BOOTSTRAP_SERVERS=localhost:9092
  echo '{"topics":[{"topic":"orders"}]}' >topics.json
  zkcontroller reassign generate --topics-to-move-json-file topics.json \
    --broker-list 1,2,3 >plan.json
  zkcontroller reassign execute --reassignment-json-file plan.json
  zkcontroller reassign verify --reassignment-json-file plan.json --wait`,
	}
	group.AddCommand(reassignGenerate(), reassignExecute(), reassignVerify(), reassignList(), reassignCancel())
	return group
}

const planUsage = "Kafka's reassignment `FILE`, or the output or folder of generate; - is standard input"

func reassignExecute() *cobra.Command {
	cmd := &cobra.Command{
		Use: "execute --reassignment-json-file F|DIR", Short: "Start the moves of a file or folder", Args: cobra.NoArgs,
		Long: "Start the moves of a file of this form:\n\n  " + planfile.PlanForm + `

With --bootstrap-server, an entry may have "log_dirs": for each replica the
absolute path of one of its broker's log directories, or "any".

With --wait, the batches of a folder from "generate --out" run one after the
other. If a broker is gone or a partition is under its minimum ISR, the next one
does not start and the exit code is 5. The same command continues from there.`,
		Example: `  zkcontroller reassign execute --bootstrap-server localhost:9092 \
    --reassignment-json-file plan.json --throttle 10000000
  zkcontroller reassign execute --zookeeper localhost:2181 \
    --reassignment-json-file plan --throttle 10000000 --wait`,
	}
	f := cmd.Flags()
	f.String(planFlag, "", planUsage)
	additional := f.Bool("additional", false, "start even if other moves are in progress; with --zookeeper only if those were started through brokers")
	rate := numberFlag[int64](f, "throttle", noThrottle, "limit each broker's copying to `BYTES` a second; -1 is no limit")
	dirRate := numberFlag[int64](f, dirRateFlag, noThrottle, "limit each broker's copying between its log directories to `BYTES` a second; -1 is no limit")
	wait := f.Bool("wait", false, "follow the moves to their end, then remove the throttles")
	m := mutationFlags(cmd)
	sizesFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := cmp.Or(checkRate("throttle", *rate), checkRate(dirRateFlag, *dirRate)); err != nil {
			return err
		}
		m.at.dirPlan.rate = *dirRate
		batches, err := m.at.readBatches(cmd)
		if err != nil {
			return err
		}
		conditions, err := readConditions(cmd, *rate)
		moves := slices.Concat(batches...)
		switch {
		case err != nil:
			return err
		case len(moves) == 0:
			return printResults(cmd.OutOrStdout(), *m.format, nil)
		case m.dryRun:
		case *wait:
			return executeAndWait(cmd, m, &rollout{batches: batches, additional: *additional, conditions: conditions})
		case len(batches) > 1:
			return usageError("%s has %d batches: give --wait to run them in turn, or name one file", planFolder(cmd), len(batches))
		}
		return m.run(cmd, func(ctx context.Context, admin clusterAdmin) (change, error) {
			c, err := prepareBatches(ctx, admin, batches, *additional, *rate)
			if err == nil {
				printCost(ctx, admin, moves, conditions, cmd.ErrOrStderr())
			}
			return c, err
		})
	}
	return cmd
}

func checkRate(flag string, rate int64) error {
	if rate <= 0 && rate != noThrottle {
		return usageError("--%s %d: give at least 1 byte a second, or leave it out", flag, rate)
	}
	return nil
}

// prepareBatches joins the changes of batches. Only a dry run has more than one.
func prepareBatches(ctx context.Context, admin clusterAdmin, batches [][]zkpaths.Reassignment, additional bool, rate int64) (all change, _ error) {
	var changes []change
	for _, moves := range batches {
		c, err := prepareMoves(ctx, admin, moves, additional, rate)
		if err != nil || len(batches) == 1 {
			return c, err
		}
		changes, all.steps = append(changes, c), append(all.steps, c.steps...)
	}
	all.apply = func(ctx context.Context, admin clusterAdmin) (results []result, _ error) {
		for _, c := range changes {
			more, err := c.apply(ctx, admin)
			if results = append(results, more...); err != nil {
				return results, err
			}
		}
		return results, nil
	}
	return all, nil
}

// prepareMoves checks a plan. With --zookeeper one invalid move rejects the whole
// plan, because a znode gets no response. Through brokers only an unknown partition
// does; otherwise the controller accepts or rejects each move.
func prepareMoves(ctx context.Context, admin clusterAdmin, moves []zkpaths.Reassignment, additional bool, rate int64) (change, error) {
	described, err := admin.describe(ctx, topicsOf(partitionsOf(moves)), false)
	if err != nil {
		return change{}, err
	}
	if additional {
		moving, err := admin.ongoing(ctx)
		if err != nil {
			return change{}, err
		}
		markMoves(described, moving)
	}
	topics := indexTopics(described)
	if err := admin.checkMoves(ctx, moves, topics, additional); err != nil {
		return change{}, err
	}
	live, err := liveBrokers(ctx, admin)
	if err != nil {
		return change{}, err
	}
	invalid := checkPlan(moves, topics, live)
	unknown := func(m zkpaths.Reassignment) bool { _, ok := topics.partition(m.Partition); return !ok }
	if _, znode := admin.(byZnode); invalid != nil && (znode || slices.ContainsFunc(moves, unknown)) {
		heldBack := errors.New("not started, because another move of the plan is refused")
		return change{refusals: checkEachMove(moves, topics, live, heldBack)}, invalid
	}
	c := describeMoves(moves, topics)
	if rate != noThrottle {
		c.notes = append(c.notes, fmt.Sprintf(`throttle of %d bytes a second, until "reassign verify" removes it`, rate))
	}
	c.apply = func(ctx context.Context, admin clusterAdmin) ([]result, error) {
		if a, ok := admin.(byRequest); ok && a.validateOnly && invalid != nil {
			return checkEachMove(moves, topics, live, nil), nil
		}
		if rate == noThrottle {
			return admin.startMoves(ctx, moves)
		}
		return startThrottled(ctx, admin, moves, throttlesFor(moves, topics, live, rate))
	}
	return addDirMoves(ctx, admin, moves, c)
}

// describeMoves returns a change with the steps and the rollback of moves.
func describeMoves(moves []zkpaths.Reassignment, topics topicIndex) change {
	c := change{activity: "starting " + humanize.Counted(len(moves), "move"), inDoubt: `the moves may have begun: see "reassign list"`}
	var back []zkpaths.Reassignment
	for _, m := range moves {
		p, _ := topics.partition(m.Partition)
		from := p.assignment().Target()
		back = append(back, zkpaths.Reassignment{Partition: m.Partition, Replicas: from})
		c.steps = append(c.steps, result{Item: m.Partition.String(), Plan: fmt.Sprintf("move %s from %s to %s", m.Partition, report.BrokerIDs(from), report.BrokerIDs(m.Replicas))})
	}
	c.notes = []string{"to go back, execute: " + planfile.Of(back).String()}
	return c
}

// checkPlan returns an error if a move is invalid. As in Kafka, only a broker that gets a new
// replica has to be live.
func checkPlan(moves []zkpaths.Reassignment, topics topicIndex, live map[kafka.BrokerID]reassign.BrokerRack) error {
	var missing []kafka.TopicPartition
	for _, m := range moves {
		p, ok := topics.partition(m.Partition)
		switch t := topics[m.Partition.Topic]; {
		case t.Deleting:
			return fmt.Errorf("topic %s is marked for deletion; take it out of the file", t.Name)
		case !ok && t.Error != "":
			return fmt.Errorf("topic %s: %s", t.Name, t.Error)
		case !ok:
			missing = append(missing, m.Partition)
			continue
		}
		for _, id := range kafka.Without(m.Replicas, p.assignment().Original()) {
			if _, ok := live[id]; !ok {
				return fmt.Errorf("%s: broker %d is not registered; start it, or change the file", m.Partition, id)
			}
		}
	}
	if missing != nil {
		return fmt.Errorf("there is no such partition: %s", humanize.List(missing))
	}
	return nil
}

// checkEachMove returns a result for each move: checkPlan's error, or else ifValid.
func checkEachMove(moves []zkpaths.Reassignment, topics topicIndex, live map[kafka.BrokerID]reassign.BrokerRack, ifValid error) []result {
	results := make([]result, len(moves))
	for i, m := range moves {
		results[i] = resultOf(m.Partition.String(), "", cmp.Or(checkPlan(moves[i:i+1], topics, live), ifValid))
	}
	return results
}

func reassignList() *cobra.Command {
	cmd := &cobra.Command{
		Use: "list", Short: "Print moves in progress", Args: cobra.NoArgs,
		Example: "  zkcontroller reassign list --zookeeper localhost:2181",
	}
	format, at := formatFlag(cmd), targetFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return at.act(cmd, func(ctx context.Context, admin clusterAdmin) error {
			moves, err := admin.ongoing(ctx)
			if err != nil {
				return err
			}
			var rows [][]string
			for _, o := range moves {
				rows = append(rows, []string{o.Partition, report.BrokerIDs(o.Replicas), report.BrokerIDs(o.Adding), report.BrokerIDs(o.Removing), report.BrokerIDs(o.Target), o.Source})
			}
			return printData(cmd.OutOrStdout(), *format, emptyNotNull(moves), []string{"PARTITION", "REPLICAS", "ADDING", "REMOVING", "TARGET", "SOURCE"}, rows)
		})
	}
	return cmd
}

func reassignCancel() *cobra.Command {
	cmd := &cobra.Command{
		Use: "cancel [--reassignment-json-file F]", Short: "Cancel the moves of a file, or all moves in progress", Args: cobra.NoArgs,
		Example: "  zkcontroller reassign cancel --bootstrap-server localhost:9092 --dry-run",
	}
	file := cmd.Flags().String(planFlag, "", "only the partitions of this `FILE`; - is standard input")
	m := mutationFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		var plan []zkpaths.Reassignment
		if *file != "" {
			var err error
			if plan, err = m.at.readPlan(cmd); err != nil {
				return err
			}
		}
		return m.run(cmd, func(ctx context.Context, admin clusterAdmin) (change, error) {
			return prepareCancel(ctx, admin, plan)
		})
	}
	return cmd
}

// prepareCancel returns the change that cancels the moves of a plan, or all moves if it is empty.
func prepareCancel(ctx context.Context, admin clusterAdmin, plan []zkpaths.Reassignment) (change, error) {
	moves, err := admin.ongoing(ctx)
	if err != nil {
		return change{}, err
	}
	only := partitionSet(plan)
	moves = slices.DeleteFunc(moves, func(o ongoing) bool { return len(only) > 0 && !only[o.tp] })
	c := change{
		inDoubt: `the moves may have been canceled: see "reassign list"`,
		apply: func(ctx context.Context, admin clusterAdmin) ([]result, error) {
			if len(moves) == 0 {
				return nil, nil
			}
			return admin.cancelMoves(ctx, moves)
		},
	}
	for _, o := range moves {
		c.steps = append(c.steps, result{Item: o.Partition, Plan: fmt.Sprintf("cancel %s: back to %s", o.Partition, report.BrokerIDs(kafka.Without(o.Replicas, o.Adding)))})
	}
	if c, err = cancelDirMoves(ctx, admin, plan, c); err == nil && len(c.steps) == 0 {
		err = errors.New("no such move is in progress")
	}
	c.activity = "canceling " + humanize.Counted(len(c.steps), "move")
	return c, err
}
