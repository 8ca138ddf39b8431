package planfile

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// The shortest valid files, for help and messages.
const (
	PlanForm     = `{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[1,2]}]}`
	TopicsForm   = `{"version":1,"topics":[{"topic":"t"}]}`
	ElectionForm = `{"partitions":[{"topic":"t","partition":0}]}`

	// The headings that "reassign generate" prints, here and in Kafka.
	CurrentHeading  = "Current partition replica assignment"
	ProposedHeading = "Proposed partition reassignment configuration"
)

// Plan is Kafka's reassignment file.
type Plan struct {
	Version    int    `json:"version"`
	Partitions []Move `json:"partitions"`
}

// Move is one entry of a Plan.
type Move struct {
	Topic     string           `json:"topic"`
	Partition int32            `json:"partition"`
	Replicas  []kafka.BrokerID `json:"replicas"`
}

// Of returns the file that has the given moves.
func Of(moves []zkpaths.Reassignment) Plan {
	p := Plan{Version: 1, Partitions: []Move{}}
	for _, m := range moves {
		p.Partitions = append(p.Partitions, Move{m.Partition.Topic, m.Partition.Partition, m.Replicas})
	}
	return p
}

// String returns the file as one line.
func (p Plan) String() string {
	b, err := json.Marshal(p)
	if err != nil {
		return err.Error() // strings and numbers always marshal
	}
	return string(b)
}

// Parse reads a reassignment file, or the proposal in the output of
// "reassign generate", and checks every entry as a controller would. It refuses log
// directories, because ignoring them would silently drop a part of the plan.
func Parse(name string, data []byte) ([]zkpaths.Reassignment, error) {
	moves, dirs, err := ParseWithDirs(name, data)
	if err == nil && len(dirs) > 0 {
		return nil, fmt.Errorf(`%s: log_dirs must be lists of "any" here; give "reassign" this file alone`, name)
	}
	return moves, err
}

// ParseCurrent returns the current assignment in the output of "reassign generate", or nil for any other file.
func ParseCurrent(data []byte) []zkpaths.Reassignment {
	f, err := newJSONFile("", PlanForm, data)
	if err != nil {
		return nil
	}
	current, _, isText := bytes.Cut(f.text, []byte(ProposedHeading))
	if !isText {
		var output struct{ Current json.RawMessage }
		_ = json.Unmarshal(f.text, &output) // Current then stays empty
		current = output.Current
	}
	moves, err := Parse("", current)
	if err != nil {
		return nil
	}
	return moves
}

// LogDirs has the log directories that a plan names for replicas.
type LogDirs map[kafka.TopicPartition]map[kafka.BrokerID]string

// ParseWithDirs is like Parse, and also returns the log_dirs other than "any".
func ParseWithDirs(name string, data []byte) ([]zkpaths.Reassignment, LogDirs, error) {
	f, err := newJSONFile(name, PlanForm, data)
	if err != nil {
		return nil, nil, err
	}
	dirs := LogDirs{}
	moves, err := f.moves(false, dirs)
	return moves, dirs, err
}

// Check is like ParseWithDirs, but returns a finding for each faulty entry (docs/diagnose.md#the-report).
// It accepts an empty plan, and refuses log_dirs of the wrong length as Kafka's tool does.
func Check(name string, data []byte) ([]zkpaths.Reassignment, LogDirs, []report.Finding) {
	f, err := newJSONFile(name, PlanForm, data)
	if err != nil {
		return nil, nil, findingsOf(err)
	}
	dirs := LogDirs{}
	moves, err := f.moves(true, dirs)
	switch {
	case len(f.errs) > 0:
		return nil, nil, findingsOf(f.errs...)
	case err != nil && !isEmpty(err):
		return nil, nil, findingsOf(err)
	}
	return moves, dirs, nil
}

func (f *jsonFile) moves(countLogDirs bool, dirs LogDirs) ([]zkpaths.Reassignment, error) {
	from := 0
	if !bytes.HasPrefix(bytes.TrimSpace(f.text), []byte("{")) {
		for _, heading := range []string{ProposedHeading, CurrentHeading} {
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
		return nil, f.errorAt(v.at, "version %.40s is unknown; write it as \"version\":1", v.raw).as("unsupported-version", "plan.version")
	}
	var moves []zkpaths.Reassignment
	err = eachPartition(f, document, func(e jsonEntry, tp kafka.TopicPartition) error {
		replicas, err := entryReplicas(e, tp)
		if err == nil {
			err = dirs.add(e, tp, replicas, countLogDirs)
		}
		moves = append(moves, zkpaths.Reassignment{Partition: tp, Replicas: replicas})
		return err
	})
	return moves, err
}

// maxReplicas is the largest replication factor, an int16 in Kafka's protocol.
const maxReplicas = math.MaxInt16

func entryReplicas(e jsonEntry, tp kafka.TopicPartition) ([]kafka.BrokerID, error) {
	var replicas []kafka.BrokerID
	if err := e.get("replicas", "a list of broker ids such as [1,2]", &replicas); err != nil {
		return nil, err
	}
	if bytes.Contains(e.fields["replicas"].raw, []byte("null")) { // decoded as broker 0
		return nil, e.errorf("replicas", "%s: null is not a broker id", tp)
	}
	if len(replicas) == 0 {
		return nil, e.errorf("replicas", "%s: no replicas", tp).as("empty-replicas", tp.String())
	}
	if len(replicas) > maxReplicas {
		return nil, e.errorf("replicas", "%s: %d replicas, but Kafka allows %d; list only the brokers of this partition", tp, len(replicas), maxReplicas)
	}
	seen := map[kafka.BrokerID]bool{}
	for _, id := range replicas {
		if id < 0 {
			return nil, e.errorf("replicas", "%s: broker %d: ids start at 0", tp, id).as("unknown-broker", tp.String())
		}
		if seen[id] {
			return nil, e.errorf("replicas", "%s: broker %d twice", tp, id).as("duplicate-replica", tp.String())
		}
		seen[id] = true
	}
	return replicas, nil
}

// add takes an entry's log_dirs. Unless countAny is set, a list of nothing but "any" may have any length.
func (d LogDirs) add(e jsonEntry, tp kafka.TopicPartition, replicas []kafka.BrokerID, countAny bool) error {
	v, ok := e.fields["log_dirs"]
	if !ok {
		return nil
	}
	var dirs []string
	if json.Unmarshal(v.raw, &dirs) != nil || slices.Contains(dirs, "") {
		return e.errorf("log_dirs", `%s: log_dirs must be a list with an absolute path or "any" for each replica`, tp)
	}
	named := slices.ContainsFunc(dirs, func(dir string) bool { return dir != anyDir })
	if (named || countAny) && dirs != nil && len(dirs) != len(replicas) {
		return e.errorf("log_dirs", "%s: log_dirs has length %d and replicas %d; make them equal, or remove log_dirs",
			tp, len(dirs), len(replicas)).as("log-dirs-size", tp.String())
	}
	if !named {
		return nil
	}
	d[tp] = map[kafka.BrokerID]string{}
	for i, dir := range dirs {
		if dir != anyDir {
			d[tp][replicas[i]] = dir
		}
	}
	return nil
}

// anyDir leaves the choice of a log directory to the broker.
const anyDir = "any"

func entryTopic(e jsonEntry) (name string, err error) {
	if err := e.get("topic", "a name in quotes", &name); err != nil {
		return "", err
	}
	if why := kafka.ValidTopicName(name); why != "" {
		return "", e.errorf("topic", "%q: %s", humanize.Shorten(name), why)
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
			return e.errorf("partition", "partition %d: numbers start at 0", tp.Partition).as("unknown-partition", tp.String())
		case seen[tp] != 0:
			return e.errorf("partition", "%s is named twice, first in entry %d", tp, seen[tp]).as("duplicate-partition", tp.String())
		}
		seen[tp] = e.number
		return do(e, tp)
	})
}

func parseDocument(name, form string, data []byte) (*jsonFile, map[string]jsonValue, error) {
	f, err := newJSONFile(name, form, data)
	if err != nil {
		return nil, nil, err
	}
	document, err := f.document(0)
	return f, document, err
}

// ParseTopics reads the file of --topics-to-move-json-file. Names may repeat.
func ParseTopics(name string, data []byte) (names []string, _ error) {
	f, document, err := parseDocument(name, TopicsForm, data)
	if err != nil {
		return nil, err
	}
	err = f.eachEntry(document, "topics", func(e jsonEntry) error {
		name, err := entryTopic(e)
		names = append(names, name)
		return err
	})
	return names, err
}

// ParseElection reads the file that names the partitions of a leader election.
func ParseElection(name string, data []byte) (tps []kafka.TopicPartition, _ error) {
	f, document, err := parseDocument(name, ElectionForm, data)
	if err != nil {
		return nil, err
	}
	err = eachPartition(f, document, func(_ jsonEntry, tp kafka.TopicPartition) error {
		tps = append(tps, tp)
		return nil
	})
	return tps, err
}
