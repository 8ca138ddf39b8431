package readiness

import (
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/propfile"
	"github.com/zkcontroller/zkcontroller/internal/inspect/phase"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// findNodeIDChanged looks for a broker's file that has another id than the broker.
func findNodeIDChanged(l *look) {
	l.needs(zkpaths.BrokerIDs, zkpaths.BrokerTopics)
	modes := l.modes()
	isKnown := func(id kafka.BrokerID) bool {
		return slices.ContainsFunc(modes, func(b BrokerMode) bool { return b.ID == id })
	}
	lacksFile := slices.ContainsFunc(modes, func(b BrokerMode) bool { return brokerFile(l.Files, b.ID) == nil })
	for _, f := range l.brokerFiles(keyNodeID, keyBrokerID) {
		id, ok := f.ID()
		if !ok || f.asked {
			continue
		}
		var d draft
		// Hosts often use the same path, so meta.properties counts only against an id that the cluster does not know.
		switch was, source := l.formerID(f, !isKnown(id)); {
		case source != "" && was != id:
			d = l.add(f.Path, "the id is %d, but %s has %d; the broker does not start with the logs of another id", id, source, was).
				advise(fmt.Sprintf("this is the file of broker %d", was), "give it that id; do not change meta.properties, and do not format the directory")
		case f.isKRaftBroker() && !isKnown(id) && lacksFile && l.hiddenTopic() == "":
			d = l.add(f.Path, "no broker %d is registered or has replicas; a broker that changes its id does not start", id).severity(report.Warning).
				advise("", "make sure that "+keyNodeID+" is the broker's former "+keyBrokerID)
		default:
			continue
		}
		d.advise("it is a new broker", "add --ignore "+l.rule.name)
	}
}

// formerID returns the id under which the broker of a file has run, and what shows that.
func (l *look) formerID(f *File, byDisk bool) (id kafka.BrokerID, source string) {
	listeners := f.list("advertised.listeners")
	if listeners == nil {
		listeners = f.list(keyListeners)
	}
	for _, listener := range listeners {
		_, address, _ := strings.Cut(listener, "://")
		for _, b := range l.c.Brokers {
			if slices.ContainsFunc(b.Payload.Endpoints, func(e kafka.Endpoint) bool { return net.JoinHostPort(e.Host, fmt.Sprint(e.Port)) == address }) {
				return b.ID, "the broker that is registered at " + shown(address)
			}
		}
	}
	for _, dir := range f.logDirs() {
		if meta, err := readFile(filepath.Join(dir, propfile.MetaFileName)); err == nil && byDisk {
			if id, ok := meta.ID(); ok && !slices.ContainsFunc(l.Files, func(other *File) bool { return other.Role() == f.Role() && other.is(id) }) {
				return id, meta.Path
			}
		}
	}
	return 0, ""
}

// findBrokerOutOfStep looks for a broker whose mode does not work in the present phase.
func findBrokerOutOfStep(l *look) {
	brokers := append(where(l.files(Broker, keyMigration), func(f *File) bool { return !f.asked }), l.running...)
	if l.phase == phase.DualWrite {
		l.addAll(paths(where(brokers, func(f *File) bool { return f.Role() == Broker && !f.enabled(keyMigration) })),
			"%s is not true; such a broker does not register with the quorum, which is in charge, and serves nothing", keyMigration).
			advise("", "use the broker's file for migration mode or KRaft mode").advise("you are rolling back", "use this one only after a broker has become controller")
	}
	// A KRaft broker's file without the key is fine in any phase: it is checked in advance.
	mixed := where(l.files(KRaftBroker, keyMigration), func(f *File) bool {
		return l.uncopied() && f.isKRaftBroker() && f.enabled(keyMigration) && f.get(keyZooKeeper) != ""
	})
	l.addAll(paths(mixed), "it has both %s and %s; a broker in KRaft mode cannot register before the copy, and the copy waits for it", keyRoles, keyMigration).
		advise("", "remove "+keyRoles+" until the phase is "+string(phase.DualWrite))
}

// finalizes reports whether a restart with this file would end the migration.
func (l *look) finalizes(f *File) bool {
	if f.Role() != Controller || f.enabled(keyMigration) || isPlaceholder(f.get(keyMigration)) {
		return false
	}
	hasRole := func(role Role) bool {
		return slices.ContainsFunc(l.Files, func(f *File) bool { return f.Role() == role })
	}
	return l.copied() || l.noCluster && hasRole(KRaftBroker) && !hasRole(Broker)
}

// migratingControllers is like files, without the controllers that no longer use ZooKeeper.
func (l *look) migratingControllers(keys ...string) []*File {
	return slices.DeleteFunc(l.files(Controller, append(keys, keyMigration)...), l.finalizes)
}

func findFinalizeTooEarly(l *look) {
	files := where(l.files(Controller, keyMigration), l.finalizes)
	if len(files) == 0 || l.over || l.noCluster {
		return
	}
	l.unsettled = true // a broker that has just stopped may still be in the ISRs
	if obstacles := l.progress().Obstacles; obstacles != nil {
		l.addAll(paths(files), "a controller without %s finalizes the migration, which cannot be undone, but %s", keyMigration, strings.Join(obstacles, ", and ")).
			advise("", "keep the controller's present file until every broker runs in KRaft mode and this check passes")
	}
}
