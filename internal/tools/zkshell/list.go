package zkshell

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Listing has the names of all children of a node.
type Listing struct {
	Path     string   `json:"path"`
	Children []string `json:"children"`
}

// List lists a node's children with one request.
func List(ctx context.Context, src zkmeta.Source, p string) (*Listing, error) {
	n, err := read(ctx, src, zkpaths.GetChildren, p)
	return &Listing{p, sorted(n.Children)}, err
}

func (l *Listing) String() string {
	var b strings.Builder
	for _, name := range l.Children {
		b.WriteString(report.Printable(name) + "\n")
	}
	return b.String()
}

// sorted returns a copy of sorted names, in numeric order if all are numbers.
func sorted(names []string) []string {
	names = append([]string{}, names...)
	if !slices.ContainsFunc(names, func(name string) bool { return strings.Trim(name, "0123456789") != "" }) {
		slices.SortStableFunc(names, func(a, b string) int { return cmp.Compare(len(a), len(b)) })
	}
	return names
}

// Branch is a node with some of its descendants.
type Branch struct {
	Path      string    `json:"path"`
	Ephemeral bool      `json:"ephemeral,omitempty"`
	Error     string    `json:"error,omitempty"` // why its children could not be listed
	Children  []*Branch `json:"children,omitempty"`
	More      int32     `json:"more,omitempty"` // the number of children not in Children
}

const treeWidth = 20

// Tree reads depth levels below a node, and at most 20 children of each node.
func Tree(ctx context.Context, src zkmeta.Source, p string, depth int) (*Branch, error) {
	root := &Branch{Path: p}
	for level := []*Branch{root}; len(level) > 0; depth-- {
		var reads []zkpaths.Read
		for _, b := range level {
			reads = append(reads, zkpaths.Read{Op: zkpaths.Exists, Path: b.Path})
			if depth > 0 {
				reads = append(reads, zkpaths.Read{Op: zkpaths.GetChildren, Path: b.Path})
			}
		}
		nodes, err := src.Read(ctx, reads)
		if err != nil {
			return nil, fmt.Errorf("read below %s: %w", p, err)
		}
		var next []*Branch
		each := len(reads) / len(level)
		for i, b := range level {
			stat, list := nodes[i*each].Stat, nodes[(i+1)*each-1]
			if b == root && list.Code != zkpaths.OK {
				return nil, readError(ctx, src, p, list)
			}
			b.fill(stat, list)
			next = append(next, b.Children...)
		}
		level = next
	}
	return root, nil
}

func (b *Branch) fill(stat zkpaths.Stat, list zkpaths.Node) {
	b.Ephemeral, b.More = stat.EphemeralOwner != 0, stat.NumChildren
	if list.Code != zkpaths.OK {
		b.Error = list.Code.String()
	}
	for _, name := range sorted(list.Children)[:min(len(list.Children), treeWidth)] {
		b.Children = append(b.Children, &Branch{Path: path.Join(b.Path, name)})
		b.More = int32(len(list.Children) - len(b.Children))
	}
}

func (b *Branch) String() string {
	var text strings.Builder
	b.print(&text, "", b.Path)
	return text.String()
}

func (b *Branch) print(w *strings.Builder, indent, name string) {
	switch {
	case b.Error != "":
		name += " (" + b.Error + ")"
	case b.Ephemeral:
		name += " (ephemeral)"
	case b.More > 0 && b.Children == nil:
		name += " (" + children(b.More) + ")"
	}
	w.WriteString(indent + report.Printable(name) + "\n")
	for _, c := range b.Children {
		c.print(w, indent+"  ", path.Base(c.Path))
	}
	if b.More > 0 && b.Children != nil {
		fmt.Fprintf(w, "%s  and %d more\n", indent, b.More)
	}
}

// Complete returns the paths that continue the last part of prefix, or none if
// they cannot be read. A single match ends with a slash if it has children.
func Complete(ctx context.Context, src zkmeta.Source, prefix string) (paths []string) {
	dir, start := path.Split(cmp.Or(prefix, "/"))
	parent, err := CleanPath(dir)
	if err != nil {
		return nil
	}
	n, _ := lookUp(ctx, src, zkpaths.GetChildren, parent)
	for _, name := range sorted(n.Children) {
		if strings.HasPrefix(name, start) && report.Printable(name) == name {
			paths = append(paths, dir+name)
		}
	}
	if len(paths) == 1 {
		if n, _ := lookUp(ctx, src, zkpaths.Exists, paths[0]); n.Stat.NumChildren > 0 {
			paths[0] += "/"
		}
	}
	return paths
}
