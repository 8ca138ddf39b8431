package isrnotify

import (
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Announcement is one child of /isr_change_notification as it was read.
type Announcement struct {
	Path string
	Data []byte // nil is a null payload
}

// Union returns all announced partitions, sorted and without duplicates, and a
// *zkpaths.PayloadError for each announcement that it had to skip
// (spec/controller.md §1.11).
func Union(announcements []Announcement) (tps []kafka.TopicPartition, bad []error) {
	seen := map[kafka.TopicPartition]struct{}{}
	for _, a := range announcements {
		named, err := zkpaths.DecodeISRNotification(a.Path, a.Data)
		if err != nil {
			bad = append(bad, err)
			continue
		}
		for _, tp := range named {
			if _, ok := seen[tp]; !ok {
				seen[tp] = struct{}{}
				tps = append(tps, tp)
			}
		}
	}
	kafka.SortPartitions(tps)
	return tps, bad
}
