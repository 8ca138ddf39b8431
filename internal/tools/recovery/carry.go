package recovery

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// carryBackup copies what only a backup has, and accounts for it.
func (b *builder) carryBackup() {
	a, old := &b.result.Account, b.Backup
	unlisted := "ACLs, "
	if b.ACLs != nil {
		unlisted = ""
	}
	if old == nil {
		say(&a.Lost, true, "%sSCRAM users, quotas, dynamic broker settings and delegation tokens, if there were any; --backup takes them from an old ZooKeeper data folder", unlisted)
		return
	}
	for _, kind := range carried {
		if b.ACLs != nil && slices.Contains(kind.roots, zkpaths.ACLs) {
			continue
		}
		copied, partial := old.copyBelow(kind.roots, b.put)
		say(&a.Known, copied > 0, "from the backup, %s (%s)", kind.noun, humanize.Counted(copied, "znode"))
		say(&a.Lost, len(partial) > 0, "the secrets in %s, which the backup does not have", humanize.List(partial))
	}
	say(&a.Lost, old.redacted(), "%sSCRAM users and delegation tokens, if there were any: snapshots leave them out, but ZooKeeper's data folders have them", unlisted)
	others := old.otherApplications()
	say(&a.Lost, len(others) > 0 && !b.Live, "OTHER APPLICATIONS' ZNODES in the backup, which are not rebuilt: %s; installing a data folder takes them from a running ZooKeeper too, whereas --zookeeper leaves them alone",
		humanize.Series(others))
	var gone, deleting []string
	onDisk := map[string]bool{}
	for _, r := range b.leftOut {
		onDisk[r.Topic] = true
	}
	for _, t := range old.cluster.Topics {
		if _, ok := b.result.Tree.Get(zkpaths.TopicPath(t.Name)); !ok && !onDisk[t.Name] {
			gone = append(gone, t.Name)
		} else if ok && t.Deleting {
			deleting = append(deleting, t.Name)
		}
	}
	say(&a.Lost, len(gone) > 0, "topics of the backup that are on no disk, as after a deletion: %s", humanize.List(gone))
	say(&a.Lost, len(deleting) > 0, "the requests to delete %s", topicList(deleting))
	when := "the backup"
	if old.cluster.Mtime > 0 {
		when = "the backup's last change (" + formatTime(old.cluster.Mtime) + ")"
	}
	say(&a.Warnings, true, "What was changed after %s is undone. "+
		"If a user was removed since, it is back; remove it again before you start the brokers.", when)
	a.Warnings = slices.Concat(a.Warnings, old.header.Warnings)
}
