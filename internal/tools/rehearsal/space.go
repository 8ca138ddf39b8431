package rehearsal

import (
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// checkSpace compares the bytes that each broker would get with the room on its disks.
func (r *rehearsal) checkSpace(started []events.ReassignmentRow) {
	moves := slicesx.Map(started, func(row events.ReassignmentRow) zkpaths.Reassignment {
		return zkpaths.Reassignment{Partition: row.Partition, Replicas: row.Target}
	})
	shortages, gaps := r.answers.Shortages(r.cluster, r.inBatches(moves), r.opts.LogDirs)
	r.report.NotChecked = append(r.report.NotChecked, gaps...)
	for _, s := range shortages {
		name, add := "may-fill-disk", r.warn
		if s.Certain {
			name = "would-fill-disk"
		}
		if s.Certain && !r.opts.Force {
			add = r.fail
		}
		add(name, humanize.Broker(s.Broker), s.Says, brokermeta.ShortageRemedy)
	}
}

// inBatches splits moves as Options.Batches says.
func (r *rehearsal) inBatches(moves []zkpaths.Reassignment) [][]zkpaths.Reassignment {
	batchOf := map[kafka.TopicPartition]int{}
	for i, batch := range r.opts.Batches {
		for _, m := range batch {
			batchOf[m.Partition] = i
		}
	}
	batches := make([][]zkpaths.Reassignment, max(1, len(r.opts.Batches)))
	for _, m := range moves {
		i := batchOf[m.Partition]
		batches[i] = append(batches[i], m)
	}
	return batches
}
