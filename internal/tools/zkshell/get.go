package zkshell

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkwire"
)

// Node is a znode with its payload.
type Node struct {
	Path     string    `json:"path"`
	Version  int32     `json:"version"`
	Czxid    string    `json:"czxid"`
	Mzxid    string    `json:"mzxid"`
	Owner    string    `json:"owner"` // the session of an ephemeral node, else 0x0
	Modified time.Time `json:"modified,omitzero"`
	Children int32     `json:"num_children"`
	NoStat   bool      `json:"no_stat,omitempty"` // the source has no versions, zxids and owners
	Payload
}

// Get reads a node.
func Get(ctx context.Context, src zkmeta.Source, p string) (*Node, error) {
	n, err := read(ctx, src, zkpaths.GetData, p)
	if err != nil {
		return nil, err
	}
	v := &Node{Path: p, Version: n.Stat.Version, Czxid: hex(n.Stat.Czxid), Mzxid: hex(n.Stat.Mzxid),
		Owner: hex(n.Stat.EphemeralOwner), Children: n.Stat.NumChildren, Payload: newPayload(p, n.Data)}
	if n.Stat.Mtime != 0 {
		v.Modified = time.UnixMilli(n.Stat.Mtime).UTC()
	}
	if tree, ok := src.(*zkmeta.Tree); ok {
		v.NoStat = tree.NoStats
	}
	return v, nil
}

func hex(n int64) string { return fmt.Sprintf("%#x", uint64(n)) }

func (n *Node) String() string {
	stat := fmt.Sprintf("version %d, persistent", n.Version)
	if n.NoStat {
		stat = "the file has no version and owner"
	} else if n.Owner != hex(0) {
		stat = fmt.Sprintf("version %d, ephemeral, owned by session %s", n.Version, n.Owner)
	}
	if !n.Modified.IsZero() {
		stat += ", written " + n.Modified.Format(time.DateTime) + " UTC"
	}
	if n.Children > 0 {
		stat += ", " + children(n.Children)
	}
	return n.Layout() + n.words("") + stat + "\n"
}

func children(n int32) string { return humanize.Plural(int(n), "child", "children") }

// Raw returns a node's data, secrets included.
func Raw(ctx context.Context, src zkmeta.Source, p string) ([]byte, error) {
	n, err := read(ctx, src, zkpaths.GetData, p)
	return n.Data, err
}

// Access is the ACL of a node.
type Access struct {
	Path string  `json:"path"`
	ACL  []Grant `json:"acl"`
}

// Grant is one entry of an ACL. The ID of a digest is the user, without the password's hash.
type Grant struct {
	Scheme      string   `json:"scheme"`
	ID          string   `json:"id"`
	Permissions []string `json:"permissions"`
}

// ErrNoACLs is returned by ACL if the source is a file.
var ErrNoACLs = errors.New("a snapshot has no ACLs; use --zookeeper")

// ACL reads the ACL of a node.
func ACL(ctx context.Context, src zkmeta.Source, p string) (*Access, error) {
	live, ok := src.(zkmeta.ACLSource)
	if !ok {
		return nil, ErrNoACLs
	}
	entries, code, err := live.ACL(ctx, p)
	switch {
	case err != nil:
		return nil, fmt.Errorf("read the ACL of %s: %w", p, err)
	case code == zkpaths.NoAuth:
		return nil, fmt.Errorf("%s: no permission to read its ACL; log in with a JAAS file, --zk-tls-config-file or zkc.zk.digest", p)
	case code != zkpaths.OK:
		return nil, readError(ctx, src, p, zkpaths.Node{Code: code})
	}
	access := &Access{Path: p}
	for _, e := range entries {
		g := Grant{e.Scheme, e.ID, []string{}}
		if e.Scheme == "digest" {
			g.ID, _, _ = strings.Cut(e.ID, ":")
		}
		for bit, name := range []string{"read", "write", "create", "delete", "admin"} {
			if e.Perms&(zkwire.PermRead<<bit) != 0 {
				g.Permissions = append(g.Permissions, name)
			}
		}
		access.ACL = append(access.ACL, g)
	}
	return access, nil
}

func (a *Access) String() string {
	var b strings.Builder
	for _, g := range a.ACL {
		fmt.Fprintf(&b, "%-20s  %s\n", report.Printable(g.Scheme+":"+g.ID), names(g.Permissions, report.Printable))
	}
	return b.String()
}
