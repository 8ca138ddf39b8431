package cmdutil

import (
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/tools/clusteradmin"
	"github.com/zkcontroller/zkcontroller/internal/tools/planfile"
	"github.com/zkcontroller/zkcontroller/kafka"
)

const electionFileFlag = "path-to-json-file"

// ElectionFlags lets cmd take topics and partitions as arguments, and adds the flags that also name them.
func ElectionFlags(cmd *cobra.Command) {
	cmd.Args, cmd.ValidArgsFunction = cobra.ArbitraryArgs, CompleteTopics
	f := cmd.Flags()
	f.StringArray("topic", nil, "a `TOPIC`, even if its name looks like a partition")
	f.StringArray("partition", nil, "a `PARTITION` such as orders-0, or a number with --topic")
	f.String(electionFileFlag, "", "`FILE` that names the partitions; - is standard input")
	f.Bool("all", false, "every partition that needs an election")
	flagAlias(f, "all-topic-partitions", "all") // as kafka-leader-election.sh spells it
}

// ReadElection returns what the arguments and the flags of ElectionFlags select.
func ReadElection(cmd *cobra.Command) (s clusteradmin.Selection, err error) {
	f := FlagsOf(cmd)
	s.All, s.Names = f.On("all"), f.Set.Args()
	s.Topics = slices.DeleteFunc(f.List("topic"), func(name string) bool { return name == "" })
	partitions, hasFile := f.List("partition"), f.Text(electionFileFlag) != ""
	switch named := len(s.Names)+len(s.Topics)+len(partitions) > 0; {
	case !named && !hasFile && !s.All:
		return s, UsageError("name topics or partitions, such as orders or orders-0, or give --all")
	case named && hasFile, named && s.All, hasFile && s.All:
		return s, UsageError("give only one of these: topics and partitions, --all, --%s", electionFileFlag)
	case hasFile:
		s.Partitions, err = parseInput(cmd, electionFileFlag, planfile.ParseElection)
		return s, err
	}
	for _, name := range s.Names {
		if _, ok := clusteradmin.PartitionNamed(name); !ok && kafka.ValidTopicName(name) != "" {
			return s, UsageError("%q is neither a topic nor a partition: %s", name, kafka.ValidTopicName(name))
		}
	}
	if err := checkTopicNames(s.Topics); err != nil {
		return s, err
	}
	var numbered []kafka.TopicPartition
	for _, word := range partitions {
		if tp, ok := clusteradmin.PartitionNamed(word); ok {
			s.Partitions = append(s.Partitions, tp)
			continue
		}
		n, err := strconv.ParseInt(strings.TrimSpace(word), 10, 32)
		if err != nil || n < 0 || len(s.Topics) == 0 {
			return s, UsageError("--partition %q: give a partition such as orders-0, or --topic and a number from 0", word)
		}
		numbered = []kafka.TopicPartition{{Topic: s.Topics[len(s.Topics)-1], Partition: int32(n)}}
	}
	switch {
	case numbered != nil && len(s.Names)+len(s.Partitions) == 0: // Kafka's form, in which the last of a repeated flag counts
		return clusteradmin.Selection{Partitions: numbered}, nil
	case numbered != nil:
		return s, UsageError("--topic with --partition NUMBER names one partition; to name several, write each like orders-0")
	case len(s.Topics) > 0 && len(s.Partitions) > 0: // the user may expect one flag to narrow the other
		return s, UsageError("--topic selects a whole topic and --partition %s one partition; give only one of these flags", s.Partitions[0])
	}
	return s, checkNotNarrowed(s)
}

// checkNotNarrowed refuses a topic beside one of its partitions if only one of the two is a flag.
// The user may expect the flag to narrow the argument, or the reverse.
func checkNotNarrowed(s clusteradmin.Selection) error {
	refuse := func(tp kafka.TopicPartition) error {
		return UsageError("%s selects the whole topic and %s one partition; give only one of them", tp.Topic, tp)
	}
	names, topics := slicesx.Set(s.Names), slicesx.Set(s.Topics)
	for _, tp := range s.Partitions {
		if names[tp.Topic] {
			return refuse(tp)
		}
	}
	for _, name := range s.Names {
		if tp, ok := clusteradmin.PartitionNamed(name); ok && topics[tp.Topic] {
			return refuse(tp)
		}
	}
	return nil
}
