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
	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Stat is what ZooKeeper knows about a znode, apart from its payload.
type Stat struct {
	Path     string    `json:"path"`
	Version  int32     `json:"version"`
	Czxid    string    `json:"czxid"`
	Mzxid    string    `json:"mzxid"`
	Owner    string    `json:"owner"` // the session of an ephemeral node, else 0x0
	Modified time.Time `json:"modified,omitzero"`
	Children int32     `json:"num_children"`
	NoStat   bool      `json:"no_stat,omitempty"` // the source has no versions, zxids and owners
}

// Node is a znode with its payload.
type Node struct {
	Stat
	Payload
}

// Get reads a node.
func Get(ctx context.Context, src zkmeta.Source, p string) (*Node, error) {
	n, err := read(ctx, src, zkpaths.GetData, p)
	if err != nil {
		return nil, err
	}
	return &Node{newStat(src, p, n.Stat), newPayload(p, n.Data)}, nil
}

// GetStat reads a node without its payload.
func GetStat(ctx context.Context, src zkmeta.Source, p string) (Stat, error) {
	n, err := read(ctx, src, zkpaths.Exists, p)
	return newStat(src, p, n.Stat), err
}

func newStat(src zkmeta.Source, p string, s zkpaths.Stat) Stat {
	v := Stat{Path: p, Version: s.Version, Czxid: hex(s.Czxid), Mzxid: hex(s.Mzxid), Owner: hex(s.EphemeralOwner), Children: s.NumChildren}
	if s.Mtime != 0 {
		v.Modified = time.UnixMilli(s.Mtime).UTC()
	}
	if tree, ok := src.(*zkmeta.Tree); ok {
		v.NoStat = tree.NoStats
	}
	return v
}

func hex(n int64) string { return fmt.Sprintf("%#x", uint64(n)) }

func (n *Node) String() string { return n.Layout() + n.words("") + n.summary() }

func (s Stat) String() string {
	if s.NoStat {
		return s.summary()
	}
	return s.summary() + fmt.Sprintf("created at zxid %s, last written at zxid %s\n", s.Czxid, s.Mzxid)
}

func (s Stat) summary() string {
	line := fmt.Sprintf("version %d, persistent", s.Version)
	if s.NoStat {
		line = "the file has no version and owner"
	} else if s.Owner != hex(0) {
		line = fmt.Sprintf("version %d, ephemeral, owned by session %s", s.Version, s.Owner)
	}
	if !s.Modified.IsZero() {
		line += ", written " + s.Modified.Format(time.DateTime) + " UTC"
	}
	if s.Children > 0 {
		line += ", " + children(s.Children)
	}
	return line + "\n"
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
