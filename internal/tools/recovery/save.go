package recovery

import (
	"cmp"
	"fmt"
	"path"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/inspect/logscan"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Copies has the folders of one broker that can lose records once it starts (rule 4).
type Copies struct {
	Broker  kafka.BrokerID `json:"broker"`
	Host    string         `json:"host"` // where it was scanned; "" if unknown
	Folders []Endangered   `json:"folders"`
	// Commands copy the folders into the one that the shell variable SAVE names.
	Commands []string `json:"commands"`
}

// Endangered is a folder that can lose records.
type Endangered struct {
	Name string `json:"name"`
	Why  string `json:"why"`
}

// truncated returns the ranges of offsets that the follower has and will give up, such as "3 to 7".
func (c comparison) truncated() (ranges []string) {
	l, f := c.leader, c.follower
	// A follower raises its start to the leader's.
	say(&ranges, f.Start < min(l.Start, f.End), "%d to %d", f.Start, min(l.Start, f.End)-1)
	from := max(c.shared, f.Start)
	if !c.hasEpochs() && c.unproved() { // without epochs, it goes back to its high watermark and fetches again
		from = max(f.HighWatermark, f.Start, l.Start)
	}
	say(&ranges, from < f.End, "%d to %d", from, f.End-1)
	return ranges
}

func (b *builder) endangerReplica(r replica, why string) {
	b.endanger(r.scan, r.LogDir, r.TopicPartition().String(), why)
}

// endanger adds a folder in the nth log directory of a scan to the copies of its broker.
func (b *builder) endanger(s *logscan.Scan, nth int, name, why string) {
	if slices.Contains(b.Gone, s.Broker) {
		return
	}
	i, found := slices.BinarySearchFunc(b.result.Copies, s.Broker, func(c Copies, id kafka.BrokerID) int { return cmp.Compare(c.Broker, id) })
	if !found {
		b.result.Copies = slices.Insert(b.result.Copies, i, Copies{Broker: s.Broker, Host: s.Host, Commands: []string{saveFunction(s)}})
	}
	c := &b.result.Copies[i]
	c.Folders = append(c.Folders, Endangered{name, why})
	c.Commands = append(c.Commands, onFolder("save", s, nth, name)...)
}

// onFolder returns the calls of a shell function for a folder in the nth log directory of a scan. An
// earlier scan does not say which directory has the folder.
func onFolder(function string, s *logscan.Scan, nth int, name string) (commands []string) {
	for n, dir := range s.LogDirs {
		from := report.Quote(path.Join(dir, name))
		if command := function + " " + from; s.Revision < logscan.RevisionChecksums && len(s.LogDirs) > 1 {
			commands = append(commands, "[ ! -d "+from+" ] || "+command)
		} else if n == nth {
			commands = append(commands, command)
		}
	}
	return commands
}

// saveFunction returns a shell function that copies a folder. It can be repeated after the disk was full,
// and never replaces a finished copy, because the broker may have truncated the folder since.
func saveFunction(s *logscan.Scan) string {
	return fmt.Sprintf(`save() { to="%s/${1##*/}"; [ -e "$to" ] || { mkdir -p "$to.part" && cp -RpL "$1/." "$to.part" && mv "$to.part" "$to"; }; }`,
		saveFolder(s))
}

// saveFolder returns the folder below SAVE for what is taken from a scan's broker.
func saveFolder(s *logscan.Scan) string {
	return fmt.Sprintf("${SAVE:?}/broker-%d-%s", s.Broker, s.Taken.UTC().Format("20060102-150405"))
}

// endangerLeftOut adds the folders that are not rebuilt as replicas, and that a broker still works on.
func (b *builder) endangerLeftOut() {
	for _, r := range slices.Concat(b.leftOut, b.tally.unfit) {
		if !r.isEmpty() || r.startsPastItsBatches() || r.StartRaised && r.beginsBelowDisk() {
			b.endangerReplica(r.replica, "it is ignored, but the broker still applies retention to it")
		}
	}
	for _, f := range b.setAside[logscan.Future] {
		if f.HasRecords && f.isOrphan() {
			b.endanger(f.scan, f.LogDir, f.Name, "it is a copy of a replica that is missing, and the broker may truncate it")
		}
	}
	for _, f := range b.setAside[logscan.Deleted] {
		if f.HasRecords || f.scan.Revision < logscan.RevisionChecksums {
			b.endanger(f.scan, f.LogDir, f.Name, "it was deleted, and the broker will remove it")
		}
	}
}
