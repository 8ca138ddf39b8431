package snapshot

import (
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/pending"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// FromServer returns the nodes of a server's tree, except ZooKeeper's own.
func FromServer(from *zkserver.Tree) *zkmeta.Tree {
	t := zkmeta.NewTree()
	from.Walk(func(n zkserver.Saved) {
		if s := n.Stat; n.Path != "/" && !within(n.Path, zooKeeperRoot) {
			t.Put(zkmeta.Znode{Path: n.Path, Data: n.Data,
				Stat: zkpaths.Stat{Czxid: s.Czxid, Mzxid: s.Mzxid, Version: s.Version, EphemeralOwner: s.EphemeralOwner, Mtime: s.Mtime}})
		}
	})
	return t
}

const zooKeeperRoot = "/zookeeper"

func within(path, root string) bool {
	rest, ok := strings.CutPrefix(path, root)
	return ok && (rest == "" || rest[0] == '/')
}

// ToServer returns a server's tree with the nodes of t, and an open session for
// each ephemeral owner. Unreadable nodes deny access; all others are open. If t
// has no stats, the controller and each broker get a session and a zxid.
func ToServer(t *zkmeta.Tree) (*zkserver.Tree, error) {
	return toServer(t, func(zkmeta.Znode) bool { return false }, nil)
}

// toServer leaves out the nodes for which omit is true, with their descendants. It always leaves out the notes of
// replicas to delete, which hold only for the original: its brokers may have got those partitions back since.
func toServer(t *zkmeta.Tree, omit func(zkmeta.Znode) bool, aclOf func(path string) []zkmeta.ACL) (*zkserver.Tree, error) {
	to, omitted := zkserver.NewTree(), zooKeeperRoot
	open := zkserver.OpenACL()
	denied := []zkserver.ACL{{Perms: zkserver.PermAdmin, Scheme: "world", ID: "anyone"}}
	if aclOf != nil && !slices.Equal(aclOf("/"), open) {
		if err := to.Restore(zkserver.Saved{Path: "/", Data: []byte{}, ACL: aclOf("/")}); err != nil {
			return nil, err
		}
	}
	for z := range t.Below("/") {
		if within(z.Path, omitted) {
			continue
		}
		if z.Path == zooKeeperRoot || z.Path == pending.DeletionNotes || omit(z) {
			omitted = z.Path
			to.AdvanceZxid(z.Stat.Mzxid) // broker epochs must keep rising
			continue
		}
		s := z.Stat
		if t.NoStats && ephemeralInKafka(z.Path) {
			next := to.Zxid() + 1
			s.Czxid, s.Mzxid, s.EphemeralOwner = next, next, next
		}
		n := zkserver.Saved{Path: z.Path, Data: z.Data, ACL: open, Created: nextSequence(t, z),
			Stat: zkserver.Stat{Czxid: s.Czxid, Mzxid: s.Mzxid, Pzxid: s.Czxid, Ctime: s.Mtime, Mtime: s.Mtime, Version: s.Version, EphemeralOwner: s.EphemeralOwner}}
		if z.Code != zkpaths.OK {
			n.ACL = denied
		} else if aclOf != nil {
			n.ACL = aclOf(z.Path)
		}
		if s.EphemeralOwner != 0 {
			if s.NumChildren > 0 {
				return nil, fmt.Errorf("%s is ephemeral but has children; remove them from the snapshot", z.Path)
			}
			n.Mode = zkserver.Ephemeral
			to.AddSession(s.EphemeralOwner)
		}
		if err := to.Restore(n); err != nil {
			return nil, err
		}
	}
	return to, nil
}

func ephemeralInKafka(p string) bool {
	return p == zkpaths.Controller || path.Dir(p) == zkpaths.BrokerIDs
}

// nextSequence returns a sequence number above those of z's children. Snapshots
// do not have the counter, and brokers ignore a notification with an old number.
func nextSequence(t *zkmeta.Tree, z zkmeta.Znode) int32 {
	const digits = 10
	next := z.Stat.NumChildren
	if next == 0 || within(z.Path, zkpaths.Brokers) {
		return next
	}
	for _, name := range children(t, z.Path) {
		if len(name) < digits {
			continue
		}
		if n, err := strconv.ParseInt(name[len(name)-digits:], 10, 32); err == nil {
			next = max(next, int32(n)+1)
		}
	}
	return next
}
