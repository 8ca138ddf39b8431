package readiness

import (
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/phase"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func findNodeIDTaken(l *look) {
	l.needs(zkpaths.BrokerIDs)
	files := append(l.files(Controller, keyNodeID, keyBrokerID), where(l.Files, func(f *File) bool { return f.Role() != Controller })...)
	remedy := "give the controller an unused node.id, also in " + keyVoters + "; " + formatsAnew
	if l.kraftInCharge() || l.c.Controller.Status == zkmeta.Unusable && l.c.Migration.Status != zkmeta.Missing {
		remedy = "roll the migration back first; then " + remedy
	}
	isBroker := func(f *File) bool { return f.Role() == Broker || f.isKRaftBroker() }
	l.addFaults(files, func(f *File) (string, string) {
		ids := f.voters()
		if id, ok := f.ID(); ok && f.Role() == Controller {
			ids = append(ids, id)
		}
		for _, id := range ids {
			if l.c.Broker(id) != nil || slices.ContainsFunc(l.Files, func(b *File) bool { return isBroker(b) && b.is(id) }) {
				return fmt.Sprintf("%d is the id of a controller and of a broker; that broker cannot start in KRaft mode", id), remedy
			}
		}
		return "", ""
	})
}

func findCombinedRoles(l *look) {
	combined := where(l.files(Controller, keyRoles), func(f *File) bool { return slices.Contains(f.list(keyRoles), "broker") })
	l.addAll(paths(combined), "%s has both broker and controller; the broker cannot register before the copy, and the server ends when it gives up", keyRoles).
		advise("", "set "+keyRoles+"=controller, and keep only the controller's listener")
}

func findQuorumNotMigrating(l *look) {
	const copyConnect = "copy " + keyZooKeeper + " from the brokers"
	controllers := l.migratingControllers(keyZooKeeper)
	d := l.addAll(paths(where(controllers, func(f *File) bool { return !f.enabled(keyMigration) })),
		"%s is not true; the quorum waits for this controller, or becomes a cluster of its own if this one leads first", keyMigration).
		advise("", "set "+keyMigration+"=true on every controller")
	if l.uncopied() {
		d.advise("a controller has led without it, and "+beforeTheCopy, "stop every controller, "+formatsAnew)
	}
	brokers := where(l.files(Broker, keyZooKeeper), func(f *File) bool { return f.get(keyZooKeeper) != "" })
	l.addFaults(controllers, func(f *File) (string, string) {
		if f.get(keyZooKeeper) == "" {
			return keyZooKeeper + " is missing; in migration mode " + failsToStart, copyConnect
		}
		servers, chroot := f.ensemble()
		if l.Source.Kind == "zookeeper" && chroot != l.Source.Chroot {
			return fmt.Sprintf("%s has the chroot %q, but this cluster is at %q; the controller would not read this cluster's znodes", keyZooKeeper, shown(chroot), l.Source.Chroot), copyConnect
		}
		var theirs []string
		for _, b := range brokers {
			more, theirChroot := b.ensemble()
			if theirs = append(theirs, more...); chroot != theirChroot {
				return fmt.Sprintf("%s has the chroot %q, but %s has %q; the controller would not read this cluster's znodes", keyZooKeeper, shown(chroot), b.Path, shown(theirChroot)), copyConnect
			}
		}
		switch {
		case theirs == nil, slices.ContainsFunc(servers, func(s string) bool { return slices.Contains(theirs, s) }):
		case slices.ContainsFunc(servers, isLocal) != slices.ContainsFunc(theirs, isLocal):
			l.omit("%s names localhost in some files; make sure that brokers and controllers use the same ensemble", keyZooKeeper)
		default:
			return keyZooKeeper + " names none of the brokers' servers; the controller would not read this cluster's znodes", copyConnect
		}
		return "", ""
	})
}

// findVotersDiffer compares each list of voters with the active controller, and with the first controller's list.
func findVotersDiffer(l *look) {
	files := where(append(l.files(Controller, keyVoters), l.brokerFiles(keyVoters)...), func(f *File) bool {
		return len(f.voters()) > 0 && (f.Role() != Broker || f.enabled(keyMigration))
	})
	const remedy = "give every server the same " + keyVoters
	active := l.c.Controller.Payload.Broker
	lacksActive := func(f *File) bool { return l.phase == phase.DualWrite && !slices.Contains(f.voters(), active) }
	l.addAll(paths(where(files, lacksActive)), "%s lacks %d, which is the active controller; the server cannot join the quorum", keyVoters, active).advise("", remedy)
	if files = slices.DeleteFunc(files, lacksActive); len(files) == 0 {
		return
	}
	first := files[0]
	l.addFaults(files, func(f *File) (string, string) {
		switch own, theirs := slicesx.SortedSet(f.voters()), slicesx.SortedSet(first.voters()); {
		case !slices.Equal(own, theirs):
			return fmt.Sprintf("the voters are %s here, but %s in %s; the server cannot rely on finding the quorum's leader", humanize.BrokerList(own), humanize.BrokerList(theirs), first.Path), remedy
		case swapsVoters(f, first):
			return "an address in " + keyVoters + " belongs to another voter in " + first.Path + "; the server would take one controller for another", remedy
		}
		return "", ""
	})
}

// swapsVoters reports whether two files give one address to different voters. Other
// differences prove nothing, because a host can have several names.
func swapsVoters(f, other *File) bool {
	for _, voter := range f.list(keyVoters) {
		id, address, _ := strings.Cut(voter, "@")
		for _, theirs := range other.list(keyVoters) {
			if theirID, theirAddress, _ := strings.Cut(theirs, "@"); address == theirAddress && id != theirID {
				return true
			}
		}
	}
	return false
}

// ensemble returns zookeeper.connect in a form that can be compared.
func (f *File) ensemble() (servers []string, chroot string) {
	list, chroot, _ := strings.Cut(f.get(keyZooKeeper), "/")
	for server := range strings.SplitSeq(strings.ToLower(list), ",") {
		host, port, err := net.SplitHostPort(strings.TrimSpace(server))
		if err != nil {
			host, port = strings.Trim(server, " []"), "2181"
		}
		if net.ParseIP(host).IsLoopback() {
			host = "localhost"
		}
		servers = append(servers, net.JoinHostPort(host, port))
	}
	if chroot != "" {
		chroot = "/" + chroot
	}
	return servers, chroot
}

func isLocal(server string) bool { return strings.HasPrefix(server, "localhost:") }
