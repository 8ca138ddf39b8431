package problem

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Damage remembers which znodes the controller cannot use, and reports each once (DESIGN.md#damaged-znodes). Kafka's
// controller fails a whole event or its failover for one bad znode. Ours leaves alone what that znode describes, and
// goes on with the rest; controller/repair.go takes it up again when the znode is readable.
//
// It has two kinds of entries:
//
//   - A znode is unusable if it cannot be read or decoded. The next good read ends that (zkclient/repairs.go).
//   - Some work on a readable znode is blocked, such as its deletion. Only Unblock ends that.
//
// Each entry is a problem that lasts as long as the entry does.
type Damage struct {
	problems *Reporter
	log      logrus.FieldLogger
	reasons  map[string]string // by path, or by workKey

	deniedStates map[string]bool // the paths that CheckStateRead has reported
}

// NewDamage returns a Damage without entries.
func NewDamage(problems *Reporter, log logrus.FieldLogger) *Damage {
	return &Damage{problems: problems, log: log, reasons: map[string]string{}, deniedStates: map[string]bool{}}
}

// Report reports an unusable znode. For any other kind of error it does nothing, and returns false.
func (z *Damage) Report(err error) bool {
	var bad *zkpaths.PayloadError
	if !errors.As(err, &bad) {
		return false
	}
	z.ReportUnusable(bad.Path, bad.Reason, ownRemedy(bad))
	return true
}

// ReportUnusable is Report for what is wrong with a znode other than its payload.
func (z *Damage) ReportUnusable(path, reason, remedy string) {
	if z.reasons[path] != reason {
		bad := zkpaths.PayloadError{Path: path, Reason: reason, Remedy: remedy}
		message := "unreadable znode; what it describes is left alone: " + bad.Error()
		z.add(path, message, At(path, Ignored, reason, remedy))
	}
}

// ReportFailedRead reports a znode whose read has the error n.Code.
func (z *Damage) ReportFailedRead(path string, n zkpaths.Node) {
	err := n.Error(path)
	remedy := RemedyFor(err, "read it")
	if _, isTopic := zkpaths.ParseTopicPath(path); isTopic { // a failed read sets no watch
		remedy += "; to have the topic read again, " + SafeFailover
	}
	z.ReportUnusable(path, "cannot be read: "+err.Error(), remedy)
}

// Unusable reports whether a znode has been reported, and not been repaired or forgotten since.
func (z *Damage) Unusable(path string) bool { return z.reasons[path] != "" }

// StateUnusable is Unusable for the state znode of a partition.
func (z *Damage) StateUnusable(tp kafka.TopicPartition) bool {
	return z.Any() && z.Unusable(zkpaths.PartitionStatePath(tp))
}

// TopicUnusable is Unusable for the znode of a topic.
func (z *Damage) TopicUnusable(name string) bool {
	return z.Any() && z.Unusable(zkpaths.TopicPath(name))
}

// Repaired notes a good read. The next problem with that path is reported again.
func (z *Damage) Repaired(path string) {
	if _, ok := z.reasons[path]; ok {
		delete(z.reasons, path)
		z.log.WithField("path", path).Info("znode is readable again")
	}
}

// Block reports that some work on a znode cannot be done. work is a short name for it, such as "deletion".
func (z *Damage) Block(path, work, reason, remedy string) {
	key := workKey(path, work)
	if z.reasons[key] != reason {
		z.add(key, path+": "+reason, At(path, Waits, reason, remedy))
	}
}

// Blocked reports whether Block has been called for some work, and Unblock not since.
func (z *Damage) Blocked(path, work string) bool { return z.reasons[workKey(path, work)] != "" }

// Unblock notes that some work has been done, or is no longer needed.
func (z *Damage) Unblock(path, work string) { delete(z.reasons, workKey(path, work)) }

func workKey(path, work string) string { return path + " (" + work + ")" }

func (z *Damage) add(key, message string, p Problem) {
	z.reasons[key] = p.Reason
	z.problems.ReportWhile(key, Failure(message, nil), p, func() bool { return z.reasons[key] != "" })
}

// Forget notes that an unusable znode is gone.
func (z *Damage) Forget(path string) { delete(z.reasons, path) }

// ForgetTree drops all entries of a deleted znode and its descendants.
func (z *Damage) ForgetTree(path string) {
	for key := range z.reasons {
		rest, ok := strings.CutPrefix(key, path)
		if ok && (rest == "" || rest[0] == '/' || rest[0] == ' ') {
			delete(z.reasons, key)
		}
	}
}

// ForgetUnlisted is ForgetTree for the children of dir that are not in the sorted list. It reports
// whether there were any.
func (z *Damage) ForgetUnlisted(dir string, listed []string) (some bool) {
	for key := range z.reasons {
		rest, ok := strings.CutPrefix(key, dir+"/")
		if !ok {
			continue
		}
		name := rest
		if i := strings.IndexAny(rest, "/ "); i >= 0 {
			name = rest[:i]
		}
		if _, there := slices.BinarySearch(listed, name); !there {
			delete(z.reasons, key)
			some = true
		}
	}
	return some
}

// Any reports whether there is an entry of either kind.
func (z *Damage) Any() bool { return len(z.reasons) > 0 }

// Reasons returns a copy of the entries.
func (z *Damage) Reasons() map[string]string { return maps.Clone(z.reasons) }

// DecodeConfig returns the settings in a znode below /config. A damaged one has none, as in Kafka, but is reported.
func (z *Damage) DecodeConfig(path string, n zkpaths.Node) map[string]string {
	if n.Code != zkpaths.OK {
		return nil
	}
	config, err := zkpaths.DecodeConfig(path, n.Data)
	if err != nil {
		z.Report(err)
		return nil
	}
	return config
}
