package timeline

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// oldRun names the run of an event of form 1, which has no headers, and learns the controller's id from its election.
func (c *converter) oldRun(rec *eventlog.Event) string {
	if c.oldRuns == 0 || rec.Seq <= c.oldSeq {
		c.oldRuns++
	}
	c.oldSeq = rec.Seq
	run := "run" + strconv.Itoa(c.oldRuns)
	for _, r := range rec.Reads {
		if r.Path == zkpaths.Controller && r.Data != nil && rec.Active {
			if node, err := zkpaths.DecodeController([]byte(*r.Data)); err == nil {
				c.ids[run] = node.Broker
			}
		}
	}
	return run
}

// oldChanges reconstructs the decisions of an event of form 1 from its reads, writes and transitions.
func (c *converter) oldChanges(rec *eventlog.Event, read []Change) (changes []Change) {
	type version struct {
		partition string
		number    int32
	}
	states, strategies := map[version]State{}, map[version]string{}
	for _, r := range read {
		states[version{r.Name().String(), r.To.Version}] = r.To
	}
	for _, t := range rec.Transitions {
		if t.Leadership != nil {
			strategies[version{t.Who, t.Leadership.ZKVersion}] = t.Cause
		}
	}
	for _, r := range rec.Reads {
		c.learnReplicas(r.Path, r.Data)
	}
	for _, w := range rec.Writes {
		if w.Code != zkpaths.OK.String() {
			continue
		}
		c.learnReplicas(w.Path, w.Data)
		change, ok := seenState(w.Path, w.Data, w.Version)
		if !ok {
			continue
		}
		name := change.Name().String()
		from, known := states[version{name, w.Version - 1}]
		if !known {
			from, known = c.states[change.Name()]
		}
		if w.Op == "create" {
			change.Cause = CauseNew
		} else if known && from.Version == w.Version-1 {
			change.From, change.Cause = &from, oldCause(from, change.To, strategies[version{name, w.Version}])
			change.Unclean = change.To.Leader >= 0 && !slices.Contains(from.ISR, change.To.Leader)
		}
		change.Replicas, states[version{name, w.Version}] = c.replicas[change.Name()], change.To
		changes = append(changes, change)
	}
	return changes
}

func oldCause(from, to State, strategy string) string {
	switch {
	case from.Epoch == to.Epoch:
		return CauseAlterPartition
	case from.Leader == to.Leader && slices.Equal(from.ISR, to.ISR):
		return CauseEpochBump
	}
	return cmp.Or(strategy, CauseReplicaOffline)
}

func (c *converter) learnReplicas(path string, data *string) {
	name, ok := zkpaths.ParseTopicPath(path)
	if !ok || data == nil {
		return
	}
	topic, _ := zkpaths.DecodeTopic(name, []byte(*data)) // a damaged topic has no partitions
	for _, p := range topic.Partitions {
		c.replicas[kafka.TopicPartition{Topic: name, Partition: p.Partition}] = p.Replicas
	}
}
