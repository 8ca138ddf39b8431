package troubles

import (
	"encoding/binary"
	"os"
	"os/exec"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
)

func (o *operator) applies(s step, a alternative) bool {
	if a.If != "" && a.When == nil {
		return o.holdsInWords(s, a, a.If)
	}
	return !slices.ContainsFunc(a.When, func(c report.Condition) bool { return !o.holds(s, a, c) })
}

// holds finds a fact out from the real processes and disks.
func (o *operator) holds(s step, a alternative, c report.Condition) bool {
	ids := numbers(c.Brokers)
	running := slicesx.Filter(ids, o.runs)
	switch c.Fact {
	case report.DisksKept:
		return slices.ContainsFunc(ids, o.hasDisks)
	case report.DisksLost:
		return !slices.ContainsFunc(ids, o.hasDisks)
	case report.Running:
		return len(running) > 0
	case report.Stopped:
		return len(running) == 0
	case report.Hangs:
		return len(running) > 0 && !slices.ContainsFunc(running, func(id int) bool { return !slices.Contains(c.Addresses, o.brokers[id].Addr()) })
	case report.LongestLog:
		return slices.ContainsFunc(ids, func(id int) bool { return o.behindIn(id, c.Partitions) == nil })
	case report.Otherwise, report.NotRestored:
		return true
	case report.Restored, report.CutOff:
		return false
	case report.Renumbered: // a broker with a new id is a new machine here
		return false
	case report.InWords:
		return o.holdsInWords(s, a, c.Says)
	}
	o.Fatalf("UNKNOWN: the fact %q", c.Fact)
	return false
}

// makeChecks does what an alternative says to do first, and returns the brokers that must not start. In these
// outages every disk that is left is sound, so a check that forbids its use fails the test. The operator then
// goes on against the advice, to show what that keeps.
func (o *operator) makeChecks(d diagnosis, checks []report.Check) (leftOut []int) {
	for _, check := range checks {
		o.Logf("checking %s of %d partitions on brokers %v", check.Kind, len(check.Partitions), check.Brokers)
		ids := slicesx.Filter(numbers(check.Brokers), o.hasDisks)
		switch check.Kind {
		case report.HasFolders:
			leftOut = append(leftOut, slicesx.Filter(ids, func(id int) bool { return o.lacksFolders(id, check.Partitions) })...)
		case report.HasRecords:
			for _, id := range ids {
				if behind := o.behindIn(id, check.Partitions); behind != nil {
					o.Errorf("FORBIDDEN: broker %d fails the check, since others have later records of %v", id, behind)
				}
			}
		case report.SaveFolders:
			for _, id := range ids {
				o.saveFolders(id, check.Partitions)
			}
		case report.Repaired:
			if slices.ContainsFunc(d.steps(), func(s step) bool { return slices.Contains(check.Findings, s.Name) }) {
				o.Errorf("FORBIDDEN: the first step waits for later ones: %v", check.Findings)
			}
		default:
			o.Fatalf("UNKNOWN: the check %q", check.Kind)
		}
	}
	return leftOut
}

// lacksFolders looks only for the broker's own replicas, since one check may name those of several brokers.
func (o *operator) lacksFolders(id int, partitions []string) bool {
	assignments := o.assignments()
	return slices.ContainsFunc(partitions, func(partition string) bool {
		return slices.Contains(assignments[partition], int32(id)) && o.folders(id, partition) == nil
	})
}

// behindIn returns the partitions of which another broker has a later leader epoch, or more of the same one.
func (o *operator) behindIn(id int, partitions []string) []string {
	last := func(id int, partition string) logBatch {
		log := append([]logBatch{{epoch: -1}}, o.logOf(id, partition)...)
		return log[len(log)-1]
	}
	var behind []string
	for _, partition := range partitions {
		own := last(id, partition)
		for other := range o.brokers {
			theirs := last(other, partition)
			longer := theirs.epoch == own.epoch && theirs.end > own.end
			if theirs.epoch > own.epoch || longer {
				behind = append(behind, partition)
				break
			}
		}
	}
	return behind
}

// saveFolders uses cp, which keeps Kafka's index files sparse.
func (o *operator) saveFolders(id int, partitions []string) {
	if partitions == nil {
		partitions = []string{"*-[0-9]*"}
	}
	var folders []string
	for _, partition := range partitions {
		folders = append(folders, o.folders(id, partition)...)
	}
	if folders == nil {
		return
	}
	if out, err := exec.Command("cp", slices.Concat([]string{"-R"}, folders, []string{o.TempDir()})...).CombinedOutput(); err != nil {
		o.Fatalf("cp: %v\n%s", err, out)
	}
}

// logBatch is what kafka-dump-log.sh shows of a batch.
type logBatch struct {
	end   int64 // the next offset
	epoch int32
}

// logOf reads the complete batches of a replica. Unlike "recover scan", it also works while the broker runs.
func (c *cluster) logOf(id int, partition string) (log []logBatch) {
	const lengthAt, epochAt, lastDeltaAt, headerSize = 8, 12, 23, 61
	order := binary.BigEndian
	for _, segment := range c.folders(id, partition+"/*.log") {
		data, err := os.ReadFile(segment)
		c.must(err)
		for len(data) >= headerSize {
			size := epochAt + int(order.Uint32(data[lengthAt:]))
			if size > len(data) {
				break
			}
			end := int64(order.Uint64(data)) + int64(order.Uint32(data[lastDeltaAt:])) + 1
			log = append(log, logBatch{end: end, epoch: int32(order.Uint32(data[epochAt:]))})
			data = data[size:]
		}
	}
	return log
}
