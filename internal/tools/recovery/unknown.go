package recovery

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/logscan"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// noteUnknown collects what a scan has found that could hold or govern records, and is no replica.
func (d *Disks) noteUnknown(s *logscan.Scan) {
	for _, u := range s.Unknown {
		place := fmt.Sprintf("%s on broker %d", u.Path, s.Broker)
		if u.Count > 1 {
			place += fmt.Sprintf(" (and %d like it)", u.Count-1)
		}
		d.unknown[u.Name] = append(d.unknown[u.Name], place)
	}
	for _, f := range s.SetAside {
		switch {
		case f.Kind == logscan.Stray && (f.HasRecords || s.Revision < logscan.RevisionChecksums):
			d.unknown["*-stray"] = append(d.unknown["*-stray"], folder{f, s.Broker, s}.String())
		case f.Kind == logscan.Future && f.HasRecords && (folder{f, s.Broker, s}).isOrphan():
			d.unknown["*-future"] = append(d.unknown["*-future"], folder{f, s.Broker, s}.String())
		case f.Kind == logscan.Foreign && f.HasRecords:
			d.unknown[f.Name] = append(d.unknown[f.Name], folder{f, s.Broker, s}.String())
		}
	}
}

// isOrphan reports whether the scan lacks the replica of which a future folder is a copy.
func (f folder) isOrphan() bool {
	number, _, _ := strings.Cut(f.Name[len(f.Topic):], ".")
	tp, err := kafka.ParseTopicPartition(f.Topic + number)
	return err == nil && !slices.ContainsFunc(f.scan.Replicas, func(r logscan.Replica) bool { return r.TopicPartition() == tp })
}

// Disregard takes the operator's word that unknown files and folders do not matter. A pattern is a
// name from an Obstacle, or matches such names with * and ?.
func (d *Disks) Disregard(patterns []string) error {
	names := slices.Sorted(maps.Keys(d.unknown))
	for _, pattern := range patterns {
		matched := slicesx.Filter(names, func(name string) bool {
			ok, _ := path.Match(pattern, name) // a malformed pattern can still be a name
			return ok || name == pattern
		})
		if len(matched) == 0 {
			return errkind.Usage.Errorf("--disregard %s matches nothing that the scans found unknown; leave it out, and use the flags that the command then prints", pattern)
		}
		for _, name := range matched {
			d.disregarded = append(d.disregarded, d.unknown[name]...)
			delete(d.unknown, name)
		}
	}
	return nil
}

func (d *Disks) unknowns() []Obstacle {
	return slicesx.Map(slices.Sorted(maps.Keys(d.unknown)), func(name string) Obstacle {
		return Obstacle{Cause: "the disks have something that is no replica, but could hold or govern records: " + humanize.List(d.unknown[name]), Choices: []Choice{
			{When: "if it is the folder of a replica that you need, give it the name TOPIC-PARTITION, and scan the broker again"},
			{When: "if another vendor's broker keeps it, as for tiered storage, ask that vendor: the rebuilt settings will not account for it"},
			{When: "if the cluster can do without it", Flags: []string{"--disregard", name}}}}
	})
}
