package diskcheck

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// DiskWait says why the guard against lost disks keeps a partition offline. The controller and doctor explain it alike.
type DiskWait struct {
	Empty  kafka.BrokerID   // has no folder for the partition
	InSync []kafka.BrokerID // the members of the ISR that are down; none if Empty is, or may have been, its last member

	// The other fields count only without InSync.

	Have, MayHave []kafka.BrokerID // the other replicas that have records, and those that cannot say
	FailedDirs    []string         // the failed log directories of Empty, which may hold the folder
	// LastMemberUnknown means that an earlier controller has emptied the ISR, so only an unclean election may help.
	LastMemberUnknown bool
}

// Key is equal for equal waits.
func (w DiskWait) Key() string {
	key := humanize.Number(w.Empty) + humanize.BrokerList(w.InSync) + humanize.BrokerList(w.Have) + humanize.BrokerList(w.MayHave)
	if w.LastMemberUnknown {
		key += " emptied"
	}
	return key
}

// Failed names a broker's failed log directories.
func Failed(dirs []string) string {
	if len(dirs) == 1 {
		return "its log directory " + dirs[0] + " has failed"
	}
	return "its log directories " + humanize.List(dirs) + " have failed"
}

// Reason names the empty broker, and those with records.
func (w DiskWait) Reason() string {
	if len(w.InSync) > 0 {
		return fmt.Sprintf("broker %d has no folder for it, and the records are on %s (in sync, but offline)", w.Empty, humanize.Brokers(w.InSync))
	}
	var reason string
	switch {
	case w.LastMemberUnknown && len(w.FailedDirs) > 0:
		reason = fmt.Sprintf("its ISR is empty, broker %d does not list it, and %s", w.Empty, Failed(w.FailedDirs))
	case w.LastMemberUnknown:
		reason = fmt.Sprintf("its ISR is empty, broker %d has no folder for it", w.Empty)
	case len(w.FailedDirs) > 0:
		reason = fmt.Sprintf("broker %d was the last in sync, and %s", w.Empty, Failed(w.FailedDirs))
	default:
		reason = fmt.Sprintf("broker %d was the last in sync and has no folder for it", w.Empty)
	}
	switch {
	case len(w.Have) > 0:
		reason += ", and there are records on " + humanize.Brokers(w.Have)
	case len(w.MayHave) > 0:
		reason += ", and there may be records on " + humanize.Brokers(w.MayHave)
	}
	return reason
}

// Remedy says how to give tps a leader, beginning with the way that loses the fewest records.
func (w DiskWait) Remedy(tps []kafka.TopicPartition) string {
	first := tps[:1] // a line of the log has no room for all
	var ways []string
	if len(w.InSync) > 0 {
		ways = []string{"start " + humanize.Brokers(w.InSync)}
	} else {
		ways = []string{w.restoreDisk(first), w.withoutDisk(first)}
	}
	// With an empty ISR, an unclean election is needed anyway. A failed directory must be removed first.
	if !w.LastMemberUnknown && len(w.FailedDirs) == 0 {
		ways = append(ways, "to start empty instead, which erases the other replicas, "+w.StartEmpty(first))
	}
	if len(tps) > 1 {
		ways = append(ways, "likewise for the other partitions")
	}
	return strings.Join(ways, "; ")
}

// restoreDisk says how to get the folders back.
func (w DiskWait) restoreDisk(tps []kafka.TopicPartition) string {
	steps := fmt.Sprintf("if broker %d still has its disk, mount it and restart the broker", w.Empty)
	if len(w.FailedDirs) > 0 {
		steps = fmt.Sprintf("repair %s and restart broker %d", humanize.List(w.FailedDirs), w.Empty)
	}
	if w.LastMemberUnknown {
		return steps + ", then " + electUnclean(tps)
	}
	return steps + ", which loses nothing"
}

// withoutDisk says how to go on if the folders are gone for good.
func (w DiskWait) withoutDisk(tps []kafka.TopicPartition) string {
	const gone = "if the disk is lost, "
	if len(w.Have)+len(w.MayHave) == 0 {
		return gone + "replace it and restart the broker, and the partition starts empty"
	}
	if len(w.MayHave) > 0 {
		return gone + fmt.Sprintf("bring %s back, then %s; what the elected replica lacks is lost", humanize.Brokers(w.MayHave), electUnclean(tps))
	}
	return gone + fmt.Sprintf("%s; if broker %d alone had some records, those are lost", electUnclean(tps), w.Empty)
}

// StartEmpty says how to let the empty replica lead.
func (w DiskWait) StartEmpty(tps []kafka.TopicPartition) string {
	folders := "folder"
	if len(tps) > 1 {
		folders = "folders"
	}
	names := slicesx.Map(tps, kafka.TopicPartition.String)
	steps := fmt.Sprintf("create the empty %s %s in a log directory of broker %d and restart it", folders, strings.Join(names, ", "), w.Empty)
	if len(w.InSync) > 0 || w.LastMemberUnknown {
		steps += ", then " + electUnclean(tps, "--first")
	}
	return steps
}

func electUnclean(tps []kafka.TopicPartition, flags ...string) string {
	partitions := slicesx.Map(tps, func(tp kafka.TopicPartition) string { return "--partition " + tp.String() })
	return "run zkcontroller elect unclean " + strings.Join(slices.Concat(partitions, flags), " ") + " --bootstrap-server HOST:PORT"
}
