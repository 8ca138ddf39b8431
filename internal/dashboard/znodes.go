package dashboard

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tools/zkshell"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const (
	pageChildren = 100
	maxPath      = 4096
	maxDepth     = 64
	readTimeout  = 5 * time.Second
)

// znode is a node with a page of its children. Its JSON extends that of "zk get -o json".
type znode struct {
	*zkshell.Node
	Hidden   string   `json:"hidden,omitempty"` // why something is left out
	Size     int      `json:"size,omitempty"`   // of another application's payload, which is left out
	Children []string `json:"children"`
	Next     string   `json:"next,omitempty"` // the value of "after" for more children
	stats    []zkpaths.Node
}

// readZnode reads a node and, if wanted, the children after the one that the request names.
func (s *Server) readZnode(q *request, p string, children bool) (z *znode, err error) {
	ctx, cancel := context.WithTimeout(q.Context(), readTimeout)
	defer cancel()
	failed := s.o.Source.Browse(ctx, q.at, func(tree zkmeta.Source) {
		z = &znode{Children: []string{}}
		if err = z.read(ctx, tree, p); err != nil {
			err = classify(ctx, tree, p, err)
		} else if children {
			err = z.list(ctx, tree, q.query.Get("after"))
		}
	})
	if err := cmp.Or(failed, err); err != nil {
		return nil, err
	}
	if z.Data != nil && *z.Data == zkmeta.Placeholder { // a record or snapshot was written without it
		z.Payload = zkshell.Payload{LeftOut: []string{zkmeta.WholePayload}}
	}
	switch {
	case z.Size > 0:
		z.Hidden = fmt.Sprintf(`The payload of %s is hidden, because it is not this cluster's and may hold secrets. "zkcontroller zk get" prints it.`,
			humanize.Counted(z.Size, "byte"))
	case slices.Contains(z.LeftOut, zkmeta.WholePayload):
		z.Hidden = "The payload is hidden, because it may hold credentials or other secrets."
	case z.LeftOut != nil:
		z.Hidden = "These values are hidden, because they are secrets: " + strings.Join(z.LeftOut, ", ") + "."
	}
	return z, nil
}

// read reads a node without its secrets. Of another application's payload, it keeps only the size.
func (z *znode) read(ctx context.Context, tree zkmeta.Source, p string) (err error) {
	if z.Node, err = zkshell.Get(ctx, tree, p); err != nil || !zkmeta.Foreign(p) {
		return err
	}
	noText := z.Data == nil || *z.Data == ""
	if noText && z.Binary == nil && z.LeftOut == nil { // an empty payload hides nothing
		return nil
	}
	data, err := zkshell.Raw(ctx, tree, p)
	z.Payload, z.Size = zkshell.Payload{LeftOut: []string{zkmeta.WholePayload}}, len(data)
	return err
}

// classify gives the error of reading a node its status.
func classify(ctx context.Context, tree zkmeta.Source, p string, err error) error {
	switch nodes, failed := tree.Read(ctx, []zkpaths.Read{{Op: zkpaths.GetData, Path: p}}); {
	case failed != nil:
	case nodes[0].Code == zkpaths.NoNode:
		return failure{http.StatusNotFound, err}
	case nodes[0].Code == zkpaths.NoAuth:
		return failure{http.StatusForbidden, err}
	}
	return err
}

func (z *znode) list(ctx context.Context, tree zkmeta.Source, after string) error {
	nodes, err := tree.Read(ctx, []zkpaths.Read{{Op: zkpaths.GetChildren, Path: z.Path}})
	if err != nil {
		return err
	}
	names := slices.DeleteFunc(nodes[0].Children, func(name string) bool { return after != "" && byNumber(name, after) <= 0 })
	slices.SortFunc(names, byNumber)
	if len(names) > pageChildren {
		names, z.Next = names[:pageChildren], names[pageChildren-1]
	}
	reads := make([]zkpaths.Read, len(names))
	for i, name := range names {
		reads[i] = zkpaths.Read{Op: zkpaths.Exists, Path: path.Join(z.Path, name)}
	}
	z.Children = append(z.Children, names...)
	z.stats, err = tree.Read(ctx, reads)
	return err
}

// byNumber sorts names that are numbers first and by their value.
func byNumber(a, b string) int {
	rank := func(name string) int {
		if strings.Trim(name, "0123456789") == "" {
			return len(name)
		}
		return 1 << 30
	}
	return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a, b))
}

func (q *request) znodePath() (string, error) {
	p, err := zkshell.CleanPath("/" + q.PathValue("path"))
	if err != nil {
		return "", badRequest("%v", err)
	} else if len(p) > maxPath || strings.Count(p, "/") > maxDepth { // a page links to every ancestor
		return "", badRequest("the path has over %d bytes or %d levels; use zkcontroller zk", maxPath, maxDepth)
	}
	return p, nil
}
