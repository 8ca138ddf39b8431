package admincmd

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tools/clusteradmin"
	"github.com/zkcontroller/zkcontroller/kafka"
)

var partitionHead = []string{"PARTITION", "LEADER", "EPOCH", "REPLICAS", "ISR", "ADDING", "REMOVING", "NOTE"}

// printTopicTable is for files and pipes: every row names its topic and has the
// same columns. Scripts split its lists of brokers at commas, so they have no brackets.
// With details, the topics' headings follow the table.
func printTopicTable(w io.Writer, topics []clusteradmin.Topic, details bool) error {
	var rows [][]string
	for _, t := range topics {
		for _, row := range partitionRows(t, humanize.BrokerIDs) {
			rows = append(rows, append([]string{t.Name}, row...))
		}
	}
	if err := cmdutil.PrintTable(w, append([]string{"TOPIC"}, partitionHead...), rows); err != nil || !details {
		return err
	}
	for _, t := range topics {
		if _, err := fmt.Fprintf(w, "\n%s\n", topicHeading(t, true)); err != nil {
			return err
		}
	}
	return nil
}

// printTopicBlocks is for terminals: to fit 80 columns, the name is printed above a
// topic's rows, and empty columns are left out.
func printTopicBlocks(w io.Writer, topics []clusteradmin.Topic, details bool) error {
	for i, t := range topics {
		if i > 0 {
			fmt.Fprintln(w)
		}
		fmt.Fprintln(w, topicHeading(t, details))
		rows := append([][]string{slices.Clone(partitionHead)}, partitionRows(t, listIfAny)...)
		for column := range slices.Backward(partitionHead) {
			if !slices.ContainsFunc(rows[1:], func(row []string) bool { return row[column] != "" }) {
				for j := range rows {
					rows[j] = slices.Delete(rows[j], column, column+1)
				}
			}
		}
		if err := cmdutil.PrintTable(w, nil, rows); err != nil {
			return err
		}
	}
	return nil
}

func topicHeading(t clusteradmin.Topic, details bool) string {
	lines := []string{"Topic: " + t.Name}
	if details {
		s := summarize(t)
		facts := fmt.Sprintf("%s, replication factor %d", humanize.Counted(s.Partitions, "partition"), s.Factor)
		if t.ID != "" {
			facts += ", id " + t.ID
		}
		lines = append(append(lines, facts), cmdutil.Pairs(t.Config)...)
	}
	for i, line := range lines {
		lines[i] = report.Printable(line)
	}
	return strings.Join(lines, "\n  ")
}

func partitionRows(t clusteradmin.Topic, list func([]kafka.BrokerID) string) [][]string {
	var rows [][]string
	if t.Error != "" || len(t.Partitions) == 0 {
		rows = append(rows, []string{"-", "-", "-", "-", "-", "-", "-", cmp.Or(t.Error, "no partitions")})
	}
	for _, p := range t.Partitions {
		note := p.Error
		switch facts := t.Health(p); {
		case note != "":
		case t.Deleting:
			note = "marked for deletion"
		case p.Leader < 0:
			note = "no leader"
		case facts.Leaderless:
			note = "the leader is down"
		case facts.UnderReplicated():
			note = "under-replicated"
		}
		if len(p.Offline) > 0 {
			note = strings.TrimPrefix(note+"; offline: "+list(p.Offline), "; ")
		}
		leader := "none"
		if p.Leader >= 0 {
			leader = strconv.Itoa(int(p.Leader))
		}
		rows = append(rows, []string{strconv.Itoa(int(p.Partition)), leader, strconv.Itoa(int(p.Epoch)),
			list(p.Replicas), list(p.ISR), list(p.Adding), list(p.Removing), note})
	}
	return rows
}

// listIfAny leaves a cell empty that is empty for most partitions.
func listIfAny[ID ~int32](brokers []ID) string {
	if len(brokers) == 0 {
		return ""
	}
	return humanize.BrokerList(brokers)
}

type topicSummary struct {
	Name            string `json:"topic"`
	Partitions      int    `json:"partition_count"`
	Factor          int    `json:"replication_factor"`
	UnderReplicated int    `json:"under_replicated"`
	Leaderless      int    `json:"leaderless"`
	Error           string `json:"error,omitempty"`
}

func summarize(t clusteradmin.Topic) topicSummary {
	s := topicSummary{Name: t.Name, Partitions: len(t.Partitions), Error: t.Error}
	for _, p := range t.Partitions {
		facts := t.Health(p)
		s.Factor = cmp.Or(s.Factor, len(facts.Assignment.Original())) // the first partition's, as in Kafka
		if facts.Leaderless {
			s.Leaderless++
		} else if facts.UnderReplicated() {
			s.UnderReplicated++
		}
	}
	return s
}

func printSummaries(w io.Writer, format string, topics []clusteradmin.Topic) error {
	summaries := []topicSummary{}
	var rows [][]string
	for _, t := range topics {
		s := summarize(t)
		summaries = append(summaries, s)
		rows = append(rows, []string{strconv.Itoa(s.Partitions), strconv.Itoa(s.Factor), strconv.Itoa(s.UnderReplicated), strconv.Itoa(s.Leaderless),
			s.Name, s.Error})
	}
	return cmdutil.PrintData(w, format, summaries, []string{"PARTITIONS", "RF", "UNDER-REPL", "OFFLINE", "TOPIC"}, rows)
}

// internalLast puts the user's own topics first.
func internalLast(topics []clusteradmin.Topic) []clusteradmin.Topic {
	var own, internal []clusteradmin.Topic
	for _, t := range topics {
		if t.Internal() {
			internal = append(internal, t)
		} else {
			own = append(own, t)
		}
	}
	return append(own, internal...)
}
