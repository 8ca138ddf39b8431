package recovery

import (
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/inspect/logscan"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Refill has the commands that replace the replicas that are unfit to follow their leaders. Those are
// not assigned meanwhile, so an operator who skips the commands brings back nothing that was deleted.
type Refill struct {
	Moves []Moves `json:"moves"` // before the brokers start
	// Reassignments assign the replicas again, once the brokers run.
	Reassignments []string `json:"reassignments"`
}

// Moves has the commands that take folders out of one broker's log directories, into the folder that
// the shell variable SAVE names.
type Moves struct {
	Broker   kafka.BrokerID `json:"broker"`
	Host     string         `json:"host"` // where it was scanned; "" if unknown
	Commands []string       `json:"commands"`
}

// refill returns the commands for the unfit replicas, or nil if there are none.
func (b *builder) refill() *Refill {
	if len(b.tally.unfit) == 0 {
		return nil
	}
	commands, missing := map[kafka.BrokerID][]string{}, map[kafka.TopicPartition][]kafka.BrokerID{}
	scans := map[kafka.BrokerID]*logscan.Scan{}
	for _, r := range b.tally.unfit {
		tp := r.TopicPartition()
		missing[tp] = append(missing[tp], r.broker)
		scans[r.broker] = r.scan
		commands[r.broker] = append(commands[r.broker], onFolder("move_out", r.scan, r.LogDir, tp.String())...)
	}
	refill := &Refill{Moves: []Moves{}, Reassignments: b.reassignments(missing)}
	for _, id := range b.brokers {
		if s := scans[id]; s != nil {
			refill.Moves = append(refill.Moves, Moves{id, s.Host, append([]string{moveFunction(s)}, commands[id]...)})
		}
	}
	return refill
}

// moveFunction returns a shell function that moves a folder away. It does so only once, because a
// folder of that name may later be the new replica. It copies first, so that it can be repeated after a full disk.
func moveFunction(s *logscan.Scan) string {
	return fmt.Sprintf(`move_out() { to="%s/moved/${1##*/}"; [ -e "$to" ] || { mkdir -p "$to.part" && cp -RpL "$1/." "$to.part" && rm -rf "$1" && mv "$to.part" "$to"; }; }`, saveFolder(s))
}

// maxPlan limits the bytes of the plan in one command. A terminal cuts a pasted line at 4,096.
const maxPlan = 3500

// reassignments returns the commands that add the missing brokers to the end of their partitions' lists.
func (b *builder) reassignments(missing map[kafka.TopicPartition][]kafka.BrokerID) (commands []string) {
	var plans [][]zkpaths.Reassignment
	size := 0
	for _, p := range b.result.Partitions {
		tp := kafka.TopicPartition{Topic: p.Topic, Partition: p.Partition}
		if missing[tp] == nil {
			continue
		}
		move := []zkpaths.Reassignment{{Partition: tp, Replicas: slices.Concat(p.Replicas, missing[tp])}}
		need := len(zkpaths.EncodeReassignments(move))
		if plans == nil || size+need > maxPlan {
			plans, size = append(plans, nil), 0
		}
		plans[len(plans)-1] = append(plans[len(plans)-1], move...)
		size += need
	}
	execute := report.Command(slices.Concat([]string{"reassign", "execute", "-", "--wait"}, b.Settings.Connect)...)
	for _, plan := range plans {
		commands = append(commands, "printf %s "+report.Quote(string(zkpaths.EncodeReassignments(plan)))+" | "+execute)
	}
	return commands
}
