package doctor

import (
	"cmp"
	"context"
	"path"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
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
	c := &check{rule: &chrootNotAtEnd, Options: Options{Connect: flags, Source: report.Source{Kind: "zookeeper", Address: strings.Join(servers, ","), Chroot: chroot}}}
	c.add("connect", "the chroot %s belongs after the last server only; a client would take %s for the chroot", chroot, connect[strings.Index(connect, "/"):]).
		remedy("", "write it once, here and in zookeeper.connect of new brokers; a broker that has run with this address has its znodes there, and must keep it", c.doctorAt(chroot))
	r := Unread(c.Source, report.Usage)
	r.Findings = published(c.findings) // its command only reads
	r.Plan = orderRemedies(r.Findings)
	return r
}

// doctorAt returns the command that checks another chroot.
func (c *check) doctorAt(chroot string) action {
	if c.Source.Kind != "zookeeper" {
		return action{}
	}
	return commandLine([]string{"doctor", "--zookeeper", c.Source.Address + strings.TrimSuffix(chroot, "/")}, c.otherFlags())
}

func (f *facts) empty() bool {
	return f.hasBrokers && f.hasTopics && len(f.cluster.Brokers) == 0 && len(f.cluster.Topics) == 0
}

// searchChroots looks for clusters up to two levels below the root and below the
// chroot, if there is none at the chroot itself.
func (c *check) searchChroots(ctx context.Context) {
	if !c.empty() {
		return
	}
	here := cmp.Or(c.chroot, "/")
	for _, n := range c.read(ctx, c.root, zkpaths.Exists, here) {
		c.chrootMissing = n.Code == zkpaths.NoNode
	}
	const maxChildren = 1000 // a larger directory is some application's data
	level := slicesx.SortedSet([]string{"/", here})
	candidates := level
	for range 2 {
		var parents []string
		for i, n := range c.read(ctx, c.root, zkpaths.Exists, level...) {
			if n.Stat.NumChildren <= maxChildren {
				parents = append(parents, level[i])
			}
		}
		level = nil
		for i, n := range c.read(ctx, c.root, zkpaths.GetChildren, parents...) {
			level = append(level, slicesx.Map(n.Children, func(name string) string { return path.Join(parents[i], name) })...)
		}
		candidates = append(candidates, level...)
	}
	for _, dir := range []string{zkpaths.BrokerIDs, zkpaths.BrokerTopics} {
		for i, n := range c.read(ctx, c.root, zkpaths.Exists, slicesx.Map(candidates, func(chroot string) string { return path.Join(chroot, dir) })...) {
			if n.Stat.NumChildren > 0 && candidates[i] != here {
				c.chroots = append(c.chroots, candidates[i])
			}
		}
	}
	c.chroots = slicesx.SortedSet(c.chroots)
}

func (c *check) noKafka() bool {
	_, prepared := c.cluster.Children[zkpaths.BrokerIDs]
	below := slices.ContainsFunc(c.chroots, func(chroot string) bool { return strings.HasPrefix(chroot, c.chroot+"/") })
	return c.empty() && !c.chrootMissing && (!prepared || below)
}

func findChrootMissing(c *check) {
	if c.chrootMissing {
		c.wrongChroot("ZooKeeper has no such node")
	}
}

func findNoKafka(c *check) {
	if c.noKafka() {
		c.wrongChroot("there are no brokers and no topics here")
	}
}

func (c *check) wrongChroot(says string) {
	here := cmp.Or(c.chroot, "/")
	if !c.holdsAt(here) {
		return
	}
	if c.Since != nil && len(c.Since.Topics) > 0 {
		says += ", although the snapshot has " + humanize.Counted(len(c.Since.Topics), "topic")
	}
	if len(c.chroots) == 0 {
		if !c.noReads {
			says += ", and no cluster was found up to two levels deep"
		}
		c.add(here, "%s", says).
			remedy("", "compare the address with zookeeper.connect of a broker; a new cluster has no znodes until its first start").
			remedy("it is right and the cluster has run, so ZooKeeper lost its data", afterDataLoss)
		return
	}
	d := c.add(here, "%s; there is a cluster at %s", says, humanize.List(c.chroots))
	for _, chroot := range c.chroots {
		d.remedy("you mean "+chroot, "use that chroot", c.doctorAt(chroot))
	}
	d.remedy("your cluster has run at "+here+", so its znodes were deleted", afterDataLoss)
}
