package rehearsal

import (
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// dirMoves counts the replicas that a plan's log_dirs move between the disks of a broker.
type dirMoves struct {
	certain  int
	possible int // the broker did not say where the replica is
}

// effect continues the verdict, or is "" if no replica moves.
func (m dirMoves) effect() string {
	replicas := humanize.Counted(m.certain+m.possible, "replica")
	switch {
	case m.possible > 0:
		replicas = "up to " + replicas
	case m.certain == 0:
		return ""
	}
	return "; " + replicas + " would move to another log directory"
}

// checkLogDirs refuses the log directories that reassign execute refuses. The controller has no part
// in moves between them, so they are judged by the brokers' answers. It returns the partitions that have such a move.
func (r *rehearsal) checkLogDirs(rows []events.ReassignmentRow) map[kafka.TopicPartition]bool {
	if len(r.opts.LogDirs) > 0 && r.opts.ByZnode {
		r.fail("refused", "plan", "a plan with log_dirs works only through brokers", `submit it with --bootstrap-server, or make its log_dirs "any"`)
		return nil
	}
	moving, located := map[kafka.TopicPartition]bool{}, map[kafka.BrokerID]map[kafka.TopicPartition]string{}
	for _, row := range rows {
		tp := row.Partition
		for _, id := range row.Target {
			dir, named := r.opts.LogDirs[tp][id]
			if !named {
				continue
			}
			b, stays := r.answers.Broker(id), slices.Contains(r.partition(tp).before.Replicas, id)
			if !r.running(id) {
				r.fail("log-dir-unusable", tp.String(), fmt.Sprintf("broker %d is not registered, so it cannot move a replica to %q", id, dir), `start it, or write "any"`)
				continue
			}
			if b == nil || !b.LogDirs.Known {
				r.warn("log-dir-unchecked", tp.String(), fmt.Sprintf("broker %d has not said whether it has the log directory %q", id, dir), "rehearse on the live cluster, when that broker can be asked")
				if stays {
					moving[tp] = true
					r.report.dirMoves.possible++
				}
				continue
			}
			if located[id] == nil {
				located[id] = map[kafka.TopicPartition]string{}
				for path, replica := range b.Replicas() {
					located[id][replica.TopicPartition] = path
				}
			}
			switch paths := slicesx.Map(b.LogDirs.Value, func(d brokermeta.LogDir) string { return d.Path }); {
			case !slices.Contains(paths, dir):
				r.fail("log-dir-unusable", tp.String(), fmt.Sprintf("broker %d has no log directory %q, only %q", id, dir, paths), "correct the plan")
			case slices.Contains(b.FailedLogDirs(), dir):
				r.fail("log-dir-unusable", tp.String(), fmt.Sprintf("the log directory %q of broker %d is offline", dir, id), "repair it, or choose another")
			case r.offline[id][tp]:
				r.fail("log-dir-unusable", tp.String(), fmt.Sprintf("the replica on broker %d is in a failed log directory, so it cannot be copied", id), "run doctor")
			case stays && located[id][tp] != dir:
				moving[tp] = true
				r.report.dirMoves.certain++
			}
		}
	}
	if len(moving) > 0 {
		r.limit("copies between log directories are not in the estimate")
	}
	return moving
}
