package admincmd

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/rules/placement"
	"github.com/zkcontroller/zkcontroller/internal/tools/planfile"
	"github.com/zkcontroller/zkcontroller/internal/tools/reassignplan"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// goalFlags adds the flags that readGoals reads.
func goalFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.String(cmdutil.TopicsFileFlag, "", "`FILE` that names the topics as "+planfile.TopicsForm)
	f.StringArray("topics", nil, "topic `NAMES` or patterns, such as 'orders,log*'")
	cmdutil.HideFlags(f, "topics")
	f.Bool("all-topics", false, "plan for all topics")
	f.StringArray("assign", nil, "give a partition exactly these replicas, such as orders-0=3,1; may be repeated")
	f.String("broker-list", "", "the only brokers that may have replicas, such as 1,2,3")
	f.StringArray("decommission", nil, "move all replicas off these `BROKERS`, such as 4,5")
	f.StringArray("demote", nil, "put these `BROKERS` last in each replica list, so that others lead; copies nothing")
	cmdutil.NumberFlag[int16](f, "replication-factor", 0, "give every partition `N` replicas")
	f.StringArray("balance", nil, "`WHAT` to spread evenly: replicas, leaders, bytes or racks; may be repeated")
	f.Bool("disable-rack-aware", false, "place replicas as if brokers had no racks")
	f.Bool("from-scratch", false, "place all replicas anew, as Kafka's tool does")
	cmdutil.NumberFlag[int32](f, "max-moves", 0, "change at most `N` partitions")
	cmdutil.SizeFlag(f, "max-bytes", 0, "copy at most `SIZE`, such as 10GiB")
	cmdutil.NumberFlag[int32](f, "batch", 0, "split the plan into batches of at most `N` partitions")
	cmdutil.SizeFlag(f, "batch-bytes", 0, "split the plan into batches that copy at most `SIZE`")
	cmdutil.RateFlag(f, "throttle", 0, "estimate the time at `SIZE` a second for each broker")
}

func readGoals(cmd *cobra.Command) (g reassignplan.Goals, err error) {
	f := cmdutil.FlagsOf(cmd)
	for _, name := range []string{"replication-factor", "max-moves", "max-bytes", "batch", "batch-bytes", "throttle"} {
		if f.Set.Changed(name) && f.Number(name) < 1 {
			return g, cmdutil.UsageError("--%s %d: give at least 1, or leave it out", name, f.Number(name))
		}
	}
	g.Factor, g.IgnoreRacks, g.Throttle = int(f.Number("replication-factor")), f.On("disable-rack-aware"), f.Number("throttle")
	g.Max = reassignplan.Limit{Moves: int(f.Number("max-moves")), Bytes: f.Number("max-bytes")}
	g.Batch = reassignplan.Limit{Moves: int(f.Number("batch")), Bytes: f.Number("batch-bytes")}
	if g.Batch != (reassignplan.Limit{}) && f.Text("out-dir") == "" {
		return g, cmdutil.UsageError("batches are files in a directory: give --out-dir DIR")
	}
	if f.Set.Changed("assign") {
		g.Assign, err = readAssign(f)
		return g, err
	}
	if g.Balance, err = readBalance(f); err != nil {
		return g, err
	}
	if g.Demote, err = readDemote(f, g.Balance); err != nil {
		return g, err
	}
	if g.Decommission, err = readIDs(f, "decommission"); err != nil {
		return g, err
	}
	if g.Topics, err = readTopicSelection(cmd, g.OnlyBrokers() || g.Balance.FromScratch); err != nil {
		return g, err
	}
	if f.Set.Changed("broker-list") {
		g.Brokers, err = cmdutil.ParseBrokers(f.Text("broker-list"))
	} else if g.OnlyBrokers() {
		err = cmdutil.UsageError("no goal: give --broker-list, --decommission, --demote, --replication-factor or --balance, or --assign for single partitions")
	}
	for _, id := range g.Decommission {
		if slices.Contains(g.Brokers, id) {
			return g, cmdutil.UsageError("broker %d is in both --decommission and --broker-list; remove it from one", id)
		}
	}
	return g, err
}

// readIDs returns the brokers of a repeatable flag, or nil if it is not set.
func readIDs(f cmdutil.ParsedFlags, name string) ([]kafka.BrokerID, error) {
	if !f.Set.Changed(name) {
		return nil, nil
	}
	list := strings.Join(f.List(name), ",")
	ids, err := cmdutil.ParseIDs(list)
	if err != nil {
		return nil, cmdutil.UsageError("--%s %q: give ids and ranges such as 1-3,7, each broker once", name, list)
	}
	return ids, nil
}

// readAssign reads --assign, which leaves nothing for other goals to decide.
func readAssign(f cmdutil.ParsedFlags) (map[kafka.TopicPartition][]kafka.BrokerID, error) {
	if f.Set.NArg() > 0 {
		return nil, cmdutil.UsageError("--assign names the partitions: leave out %q", f.Set.Arg(0))
	}
	for _, other := range []string{"topics", cmdutil.TopicsFileFlag, "all-topics", "broker-list", "decommission", "demote", "replication-factor", "balance", "from-scratch"} {
		if f.Set.Changed(other) {
			return nil, cmdutil.UsageError("give --assign or --%s, not both", other)
		}
	}
	assign := map[kafka.TopicPartition][]kafka.BrokerID{}
	for _, word := range f.List("assign") {
		name, list, _ := strings.Cut(word, "=")
		tp, badName := kafka.ParseTopicPartition(name)
		replicas, badList := cmdutil.ParseBrokers(list)
		switch {
		case badName != nil || badList != nil:
			return nil, cmdutil.UsageError("--assign %q: give a partition and different broker ids, such as orders-0=3,1", word)
		case !isName(tp.Topic): // the planner would read it as a pattern
			return nil, cmdutil.UsageError("--assign %q: %s", word, kafka.ValidTopicName(tp.Topic))
		case assign[tp] != nil:
			return nil, cmdutil.UsageError("--assign names %s twice; remove one", tp)
		}
		assign[tp] = replicas
	}
	if len(assign) == 0 {
		return nil, cmdutil.UsageError("--assign is empty: give a partition and its brokers, such as orders-0=3,1")
	}
	return assign, nil
}

// commaList returns the words of a repeatable flag, or nil if it is not set.
func commaList(f cmdutil.ParsedFlags, name string) (words []string) {
	if f.Set.Changed(name) {
		for word := range strings.SplitSeq(strings.Join(f.List(name), ","), ",") {
			words = append(words, strings.TrimSpace(word))
		}
	}
	return words
}

func readBalance(f cmdutil.ParsedFlags) (o placement.Options, err error) {
	options := map[string]*bool{"replicas": &o.Replicas, "leaders": &o.Leaders, "bytes": &o.Bytes, "racks": &o.Racks}
	for _, word := range commaList(f, "balance") {
		if options[word] == nil {
			return o, cmdutil.UsageError("--balance %q: give replicas, leaders, bytes or racks", word)
		}
		*options[word] = true
	}
	switch o.FromScratch = f.On("from-scratch"); {
	case o.Replicas && o.Bytes:
		err = cmdutil.UsageError("give --balance replicas or --balance bytes, not both: each undoes the other")
	case o.Racks && f.On("disable-rack-aware"):
		err = cmdutil.UsageError("give --balance racks or --disable-rack-aware, not both")
	case o.FromScratch && f.Set.Changed("balance"):
		err = cmdutil.UsageError("give --balance or --from-scratch, not both")
	}
	return o, err
}

// readTopicSelection returns names and patterns, or nil for all topics.
func readTopicSelection(cmd *cobra.Command, required bool) ([]string, error) {
	f := cmdutil.FlagsOf(cmd)
	patterns, file, all := commaList(f, "topics"), f.Set.Changed(cmdutil.TopicsFileFlag), f.On("all-topics")
	for _, arg := range f.Set.Args() {
		patterns = append(patterns, strings.Split(arg, ",")...)
	}
	switch named := patterns != nil; {
	case file && named, file && all, named && all:
		return nil, cmdutil.UsageError("give only one of these: topics, --all-topics, --%s", cmdutil.TopicsFileFlag)
	case file:
		return cmdutil.ReadTopicsToMove(cmd)
	case required && !named && !all:
		return nil, cmdutil.UsageError("no topics: name them, or give --all-topics or --%s FILE", cmdutil.TopicsFileFlag)
	}
	for _, pattern := range patterns {
		if _, err := globPattern(pattern); err != nil {
			return nil, err
		}
	}
	return patterns, nil
}
