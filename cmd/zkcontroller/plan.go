package main

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const (
	planForm     = `{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[1,2]}]}`
	topicsForm   = `{"version":1,"topics":[{"topic":"t"}]}`
	electionForm = `{"partitions":[{"topic":"t","partition":0}]}`

	// The headings that "reassign generate" prints, here and in Kafka.
	currentHeading  = "Current partition replica assignment"
	proposedHeading = "Proposed partition reassignment configuration"

	planFlag = "reassignment-json-file"
)

// plan is Kafka's reassignment file.
type plan struct {
	Version    int        `json:"version"`
	Partitions []planMove `json:"partitions"`
}

type planMove struct {
	Topic     string           `json:"topic"`
	Partition int32            `json:"partition"`
	Replicas  []kafka.BrokerID `json:"replicas"`
}

func planOf(moves []zkpaths.Reassignment) plan {
	p := plan{Version: 1, Partitions: []planMove{}}
	for _, m := range moves {
		p.Partitions = append(p.Partitions, planMove{m.Partition.Topic, m.Partition.Partition, m.Replicas})
	}
	return p
}

func (p plan) line() string {
	b, err := json.Marshal(p)
	if err != nil {
		return err.Error() // strings and numbers always marshal
	}
	return string(b)
}

func readPlan(cmd *cobra.Command) ([]zkpaths.Reassignment, error) {
	name, data, err := readInput(cmd, planFlag)
	if err != nil {
		return nil, err
	}
	return parsePlan(name, data)
}

// parsePlan reads a reassignment file, or the proposal in the output of
// "reassign generate", and checks every entry as a controller would.
func parsePlan(name string, data []byte) ([]zkpaths.Reassignment, error) {
	f, err := newJSONFile(name, planForm, data)
	if err != nil {
		return nil, err
	}
	from := 0
	if !bytes.HasPrefix(bytes.TrimSpace(f.text), []byte("{")) {
		for _, heading := range []string{proposedHeading, currentHeading} {
			if i := bytes.Index(f.text, []byte(heading)); i >= 0 {
				from = i + len(heading)
				break
			}
		}
	}
	document, err := f.document(from)
	if proposed, ok := document["proposed"]; ok && document["partitions"].raw == nil {
		document, err = f.fields(proposed)
	}
	if err != nil {
		return nil, err
	}
	if v, ok := document["version"]; ok && string(v.raw) != "1" && string(v.raw) != "null" {
		return nil, f.errorAt(v.at, "version %.40s is unknown; write it as \"version\":1", v.raw)
	}
	var moves []zkpaths.Reassignment
	err = eachPartition(f, document, func(e jsonEntry, tp kafka.TopicPartition) error {
		replicas, err := entryReplicas(e, tp)
		moves = append(moves, zkpaths.Reassignment{Partition: tp, Replicas: replicas})
		return err
	})
	return moves, err
}

// entryReplicas accepts log_dirs only if it says "any": ignoring another value
// would silently drop a part of the plan.
func entryReplicas(e jsonEntry, tp kafka.TopicPartition) ([]kafka.BrokerID, error) {
	var replicas []kafka.BrokerID
	if err := e.get("replicas", "a list of broker ids such as [1,2]", &replicas); err != nil {
		return nil, err
	}
	if bytes.Contains(e.fields["replicas"].raw, []byte("null")) { // decoded as broker 0
		return nil, e.errorf("replicas", "%s: null is not a broker id", tp)
	}
	if err := checkRow(replicas, len(replicas)); err != nil {
		return nil, e.errorf("replicas", "%s: %w", tp, err)
	}
	if v, ok := e.fields["log_dirs"]; ok {
		var dirs []string
		if json.Unmarshal(v.raw, &dirs) != nil || slices.ContainsFunc(dirs, func(d string) bool { return d != "any" }) {
			return nil, e.errorf("log_dirs", `%s: log_dirs must be a list of "any"; kafka-reassign-partitions.sh moves replicas between disks`, tp)
		}
	}
	return replicas, nil
}

func entryTopic(e jsonEntry) (name string, err error) {
	if err := e.get("topic", "a name in quotes", &name); err != nil {
		return "", err
	}
	if why := kafka.ValidTopicName(name); why != "" {
		return "", e.errorf("topic", "%q: %s", name, why)
	}
	return name, nil
}

func eachPartition(f *jsonFile, document map[string]jsonValue, do func(jsonEntry, kafka.TopicPartition) error) error {
	seen := map[kafka.TopicPartition]int{}
	return f.eachEntry(document, "partitions", func(e jsonEntry) (err error) {
		var tp kafka.TopicPartition
		if tp.Topic, err = entryTopic(e); err != nil {
			return err
		}
		switch err := e.get("partition", "a whole number", &tp.Partition); {
		case err != nil:
			return err
		case tp.Partition < 0:
			return e.errorf("partition", "partition %d: numbers start at 0", tp.Partition)
		case seen[tp] != 0:
			return e.errorf("partition", "%s is named twice, first in entry %d", tp, seen[tp])
		}
		seen[tp] = e.number
		return do(e, tp)
	})
}

func readDocument(cmd *cobra.Command, flag, form string) (*jsonFile, map[string]jsonValue, error) {
	name, data, err := readInput(cmd, flag)
	if err != nil {
		return nil, nil, err
	}
	f, err := newJSONFile(name, form, data)
	if err != nil {
		return nil, nil, err
	}
	document, err := f.document(0)
	return f, document, err
}

func readTopicsToMove(cmd *cobra.Command) (names []string, _ error) {
	f, document, err := readDocument(cmd, "topics-to-move-json-file", topicsForm)
	if err != nil {
		return nil, err
	}
	err = f.eachEntry(document, "topics", func(e jsonEntry) error {
		name, err := entryTopic(e)
		names = append(names, name)
		return err
	})
	return distinct(names), err
}

func readElectionFile(cmd *cobra.Command) (tps []kafka.TopicPartition, _ error) {
	f, document, err := readDocument(cmd, "path-to-json-file", electionForm)
	if err != nil {
		return nil, err
	}
	err = eachPartition(f, document, func(_ jsonEntry, tp kafka.TopicPartition) error {
		tps = append(tps, tp)
		return nil
	})
	return tps, err
}
