package doctor

import (
	"cmp"
	"context"
	"path"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// CheckConnect returns a report if a connect string has a chroot before its last
// server, and nil otherwise. flags are as in Options.Connect.
func CheckConnect(connect string, flags []string) *Report {
	servers := strings.Split(connect, ",")
	misplaced, chroot := false, ""
	for i, server := range servers {
		if host, rest, ok := strings.Cut(server, "/"); ok {
			servers[i], chroot, misplaced = host, "/"+rest, misplaced || i < len(servers)-1
		}
	}
	if !misplaced {
		return nil
	}
	l := &look{rule: &chrootNotAtEnd, Options: Options{Connect: flags, Source: report.Source{Kind: "zookeeper", Address: strings.Join(servers, ","), Chroot: chroot}}}
	l.add("connect", "the chroot %s belongs after the last server only; a client would take %s for the chroot", chroot, connect[strings.Index(connect, "/"):]).
		remedy("", "write it once, here and in the brokers' zookeeper.connect", l.doctorAt(chroot))
	r := Unread(l.Source, report.Usage)
	r.Findings = l.findings
	return r
}

// doctorAt returns the command that examines another chroot.
func (l *look) doctorAt(chroot string) string {
	if l.Source.Kind != "zookeeper" {
		return ""
	}
	return report.Command(append([]string{"doctor", "--zookeeper", l.Source.Address + strings.TrimSuffix(chroot, "/")}, l.otherFlags()...)...)
}

func (f *facts) empty() bool {
	return f.hasBrokers && f.hasTopics && len(f.c.Brokers) == 0 && len(f.c.Topics) == 0
}

// searchChroots looks for clusters up to two levels below the root and below the
// chroot, if there is none at the chroot itself.
func (l *look) searchChroots(ctx context.Context) {
	if !l.empty() {
		return
	}
	here := cmp.Or(l.chroot, "/")
	for _, n := range l.read(ctx, l.root, zkpaths.Exists, here) {
		l.chrootMissing = n.Code == zkpaths.NoNode
	}
	const maxChildren = 1000 // a larger directory is some application's data
	level := slicesx.SortedSet([]string{"/", here})
	candidates := level
	for range 2 {
		var parents []string
		for i, n := range l.read(ctx, l.root, zkpaths.Exists, level...) {
			if n.Stat.NumChildren <= maxChildren {
				parents = append(parents, level[i])
			}
		}
		level = nil
		for i, n := range l.read(ctx, l.root, zkpaths.GetChildren, parents...) {
			level = append(level, slicesx.Map(n.Children, func(name string) string { return path.Join(parents[i], name) })...)
		}
		candidates = append(candidates, level...)
	}
	for _, dir := range []string{zkpaths.BrokerIDs, zkpaths.BrokerTopics} {
		for i, n := range l.read(ctx, l.root, zkpaths.Exists, slicesx.Map(candidates, func(c string) string { return path.Join(c, dir) })...) {
			if n.Stat.NumChildren > 0 && candidates[i] != here {
				l.chroots = append(l.chroots, candidates[i])
			}
		}
	}
	l.chroots = slicesx.SortedSet(l.chroots)
}

func (l *look) noKafka() bool {
	_, prepared := l.c.Children[zkpaths.BrokerIDs]
	below := slices.ContainsFunc(l.chroots, func(c string) bool { return strings.HasPrefix(c, l.chroot+"/") })
	return l.empty() && !l.chrootMissing && (!prepared || below)
}

func findChrootMissing(l *look) {
	if l.chrootMissing {
		l.wrongChroot("ZooKeeper has no such node")
	}
}

func findNoKafka(l *look) {
	if l.noKafka() {
		l.wrongChroot("there are no brokers and no topics here")
	}
}

func (l *look) wrongChroot(says string) {
	here := cmp.Or(l.chroot, "/")
	if !l.holdsAt(here) {
		return
	}
	if len(l.chroots) == 0 {
		if !l.noReads {
			says += ", and no cluster was found up to two levels deep"
		}
		l.add(here, "%s", says).
			remedy("", "compare the address with zookeeper.connect of a broker; a new cluster has no znodes until its first start")
		return
	}
	d := l.add(here, "%s; there is a cluster at %s", says, report.Names(l.chroots))
	for _, chroot := range l.chroots {
		d.remedy("you mean "+chroot, "use that chroot", l.doctorAt(chroot))
	}
}
