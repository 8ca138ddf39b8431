package readiness

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/propfile"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const keyMetadataDir = "metadata.log.dir"

func (f *File) logDirs() []string {
	for _, key := range []string{keyLogDirs, keyLogDir} {
		if f.has(key) {
			return f.list(key)
		}
	}
	return []string{"/tmp/kafka-logs"}
}

// logDir is a log directory on this host.
type logDir struct {
	path        string
	owner, meta *File
}

// localDirs returns the directories of the servers that are on this host, and
// records an omission for the rest. Servers often use the same path on different
// hosts, so meta.properties must have the server's id.
func (l *look) localDirs(files []*File) (dirs []logDir) {
	var elsewhere []string
	for _, f := range files {
		for _, path := range append(f.logDirs(), f.list(keyMetadataDir)...) {
			meta, err := readFile(filepath.Join(path, propfile.MetaFileName))
			if id, ok := f.ID(); err != nil || !ok || !meta.is(id) {
				elsewhere = append(elsewhere, f.Path)
			} else if !slices.ContainsFunc(dirs, func(d logDir) bool { return os.SameFile(d.meta.info, meta.info) }) {
				dirs = append(dirs, logDir{path, f, meta})
			}
		}
	}
	if elsewhere != nil {
		l.omit("the log directories of %s are not on this host, not readable or not formatted; repeat the check on each server", humanize.List(slicesx.SortedSet(elsewhere)))
	}
	return dirs
}

// logName matches the directories that a broker loads: not *-delete and *-stray.
var logName = regexp.MustCompile(`^(.+)-(\d{1,9})(\.[[:xdigit:]]+-future)?$`)

func findLogWithoutTopicID(l *look) {
	l.needs(zkpaths.BrokerTopics)
	for _, dir := range l.localDirs(l.files(Broker, keyLogDirs, keyLogDir)) {
		entries, err := os.ReadDir(dir.path)
		var assigned, strays []string
		for _, e := range entries {
			m, path := logName.FindStringSubmatch(e.Name()), filepath.Join(dir.path, e.Name())
			if m == nil || m[1] == "__cluster_metadata" || e.Type().IsRegular() {
				continue
			}
			switch _, statErr := os.Stat(filepath.Join(path, "partition.metadata")); {
			case statErr == nil:
			case !errors.Is(statErr, os.ErrNotExist):
				err = statErr
			case !l.lasts(path):
			case l.mayHold(dir.owner, m[1], m[2]):
				assigned = append(assigned, path)
			default:
				strays = append(strays, path)
			}
		}
		if err != nil {
			l.omit("%v; run the check as the broker's user", err)
		}
		const says = "there is no partition.metadata; the broker fails on the KRaft controller's first LeaderAndIsr request, for all of its partitions"
		l.addAll(assigned, says).advise("", "restart this broker before the migration; it writes the file if the topic has an id")
		l.addAll(strays, says).advise("", "the partition is not assigned to this broker: stop the broker, move the directory out of "+dir.path+", and start it")
	}
}

// mayHold reports whether a partition is assigned to the broker, or that is unknown.
func (l *look) mayHold(broker *File, topic, partition string) bool {
	if t := l.c.Topic(topic); t != nil && t.Status != zkmeta.Present || slices.Contains(l.unreadable, zkpaths.BrokerTopics) {
		return true
	}
	n, _ := strconv.Atoi(partition) // logName has matched it
	p := l.c.Partition(kafka.TopicPartition{Topic: topic, Partition: int32(n)})
	return p != nil && slices.ContainsFunc(p.Replicas, broker.is)
}

func findClusterIDMismatch(l *look) {
	want := l.c.ClusterID
	if want.Status != zkmeta.Present {
		l.omit("%s is missing or unusable", zkpaths.ClusterID)
		return
	}
	for _, dir := range l.localDirs(l.allFiles(keyLogDirs, keyLogDir, keyMetadataDir)) {
		id := dir.meta.get("cluster.id")
		if id == "" || id == want.Payload {
			continue
		}
		d := l.add(dir.meta.Path, "cluster.id is %s, but this cluster has %s; ", shown(id), want.Payload).evidence(zkpaths.ClusterID, want.Stat, "id %s", want.Payload)
		if dir.owner.Role() == Controller {
			d.Says += "the brokers' registrations are refused"
			d.advise("this controller serves no other cluster", "stop it, "+formatsAnew,
				shell("kafka-storage.sh", "format", "--cluster-id="+want.Payload, "--release-version", l.quorumVersion().String(), "--config", dir.owner.Path))
		} else {
			d.Says += failsToStart
			d.advise("", "make sure that "+dir.owner.Path+" belongs to this cluster, and that its log.dirs is right; do not format the directory")
		}
	}
}
