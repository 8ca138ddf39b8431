package recovery

import (
	"path"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/security/znodeacl"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// protection chooses the ACLs of the rebuilt znodes. The zero value leaves them all open.
type protection struct {
	backup *Backup
	// model is the ACL that the brokers give their znodes, or nil if the cluster is not secured.
	model []zkmeta.ACL
	// closeAll also gives it to the znodes that were open in the backup, which is from before the cluster was secured.
	closeAll bool
}

// newProtection takes the model from the backup. Failing that, with setACL, the znodes belong to
// the session that creates them.
func newProtection(backup *Backup, setACL bool) protection {
	for _, name := range []string{zkpaths.BrokerTopics, zkpaths.BrokerIDs, zkpaths.Brokers} {
		if acl := backup.znodeACL(name); acl != nil && !allowsAnyone(acl, zkserver.PermWrite) {
			return protection{backup: backup, model: acl}
		}
	}
	if setACL {
		return protection{backup: backup, closeAll: true, model: []zkmeta.ACL{{Perms: zkserver.PermAll, Scheme: "auth"}, {Perms: zkserver.PermRead, Scheme: "world", ID: "anyone"}}}
	}
	return protection{backup: backup}
}

// znodeACL returns the ACL of one of the cluster's znodes, or nil if it is open, missing or unknown.
func (b *Backup) znodeACL(name string) []zkmeta.ACL {
	if b == nil {
		return nil
	}
	return b.header.ACLs[path.Join("/", b.header.Chroot, name)]
}

func (b *Backup) has(name string) bool {
	if b == nil {
		return false
	}
	_, ok := b.tree.Get(name)
	return ok
}

func isWorld(a zkmeta.ACL) bool { return a.Scheme == "world" }

func allowsAnyone(acl []zkmeta.ACL, permission int32) bool {
	return slices.ContainsFunc(acl, func(a zkmeta.ACL) bool { return isWorld(a) && a.Perms&permission != 0 })
}

// of returns the ACL of a znode of the cluster. A secured cluster's secrets are closed even if a tool had left them open.
func (p protection) of(name string) []zkmeta.ACL {
	acl := p.backup.znodeACL(name)
	if acl == nil && !znodeacl.Open(name) && (p.closeAll || !p.backup.has(name)) {
		acl = p.model
	}
	if p.model != nil && znodeacl.Secret(name) {
		if acl = slices.DeleteFunc(slices.Clone(acl), isWorld); len(acl) == 0 {
			acl = slices.DeleteFunc(slices.Clone(p.model), isWorld)
		}
	}
	if len(acl) == 0 {
		return zkserver.OpenACL()
	}
	return acl
}

// at is like of for a path that includes the chroot. The znodes above the chroot may be shared
// with other applications, so they keep the backup's ACL or stay open.
func (p protection) at(chroot, full string) []zkmeta.ACL {
	if name, ok := strings.CutPrefix(full+"/", strings.TrimSuffix(chroot, "/")+"/"); ok && full != "/" {
		return p.of(path.Join("/", name))
	}
	if p.backup != nil && p.backup.header.ACLs[full] != nil {
		return p.backup.header.ACLs[full]
	}
	return zkserver.OpenACL()
}

// protectZnodes chooses the ACLs of the znodes, and accounts for them.
func (b *builder) protectZnodes() {
	a, p := &b.result.Account, newProtection(b.Backup, b.SetACL)
	b.result.protection = p
	if p.model != nil {
		say(&a.Known, true, "that the cluster is secured, so its znodes belong to %s, and nobody else can read credentials", owners(p.model))
		return
	}
	var readable []string
	for z := range b.result.Tree.Below("/") {
		if znodeacl.Secret(z.Path) && len(z.Data) > 0 && allowsAnyone(p.of(z.Path), zkserver.PermRead) {
			readable = append(readable, z.Path)
		}
	}
	if b.Backup != nil && b.Backup.header.ACLs != nil {
		say(&a.Warnings, len(readable) > 0, "As in the backup, every ZooKeeper client may read any credentials in %s.", humanize.List(readable))
		say(&a.Guessed, true, "that the brokers still do not have zookeeper.set.acl=true: the znodes are as open as in the backup")
		return
	}
	say(&a.Warnings, true, "Every ZooKeeper client may read and write the new znodes. If the brokers have zookeeper.set.acl=true, "+
		"build with --zookeeper and their --config, or run Kafka's zookeeper-security-migration.sh --zookeeper.acl secure before they start.")
	say(&a.Warnings, len(readable) > 0, "That includes any credentials in %s.", humanize.List(readable))
}

// owners names the identities in an ACL, without the hashes of passwords.
func owners(acl []zkmeta.ACL) string {
	var names []string
	for _, a := range acl {
		switch user, _, _ := strings.Cut(a.ID, ":"); a.Scheme {
		case "world":
		case "auth":
			names = append(names, "this command's login")
		case "digest":
			names = append(names, "digest:"+user)
		default:
			names = append(names, a.Scheme+":"+a.ID)
		}
	}
	if names == nil {
		return "nobody"
	}
	return humanize.Series(names)
}
