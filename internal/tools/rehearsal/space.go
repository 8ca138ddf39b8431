package rehearsal

import (
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// checkSpace compares the bytes that each broker would get with the room on its disks.
func (r *rehearsal) checkSpace(started []events.ReassignmentRow) {
	moves := slicesx.Map(started, func(row events.ReassignmentRow) zkpaths.Reassignment {
		return zkpaths.Reassignment{Partition: row.Partition, Replicas: row.Target}
	})
	shortages, gaps := r.answers.Shortages(r.cluster, moves, r.opts.LogDirs)
	r.report.NotChecked = append(r.report.NotChecked, gaps...)
	for _, s := range shortages {
		if s.Certain {
			r.fail("would-fill-disk", humanize.Broker(s.Broker), s.Says, brokermeta.ShortageRemedy)
		} else {
			r.warn("may-fill-disk", humanize.Broker(s.Broker), s.Says, brokermeta.ShortageRemedy)
		}
	}
}
