package accounts

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Accounts answers requests about users and clients. Its methods fail only when their context
// ends; all other errors are in the response.
type Accounts struct {
	store adminzk.ReadWriter
	slots chan struct{} // limits concurrent ZooKeeper work for clients
}

// New returns Accounts stored in s.
func New(s adminzk.ReadWriter) *Accounts { return &Accounts{store: s, slots: make(chan struct{}, 8)} }

// acquire waits for a slot, which done releases.
func (a *Accounts) acquire(ctx context.Context) (done func(), err error) {
	select {
	case a.slots <- struct{}{}:
		return func() { <-a.slots }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// nodeName returns the znode name of an entity; nil is the default entity.
func nodeName(name *string) string {
	if name == nil {
		return zkpaths.DefaultEntity
	}
	return zkpaths.SanitizeEntity(*name)
}

// entityName is the inverse of nodeName.
func entityName(node string) (name *string, ok bool) {
	if node == zkpaths.DefaultEntity {
		return nil, true
	}
	s, err := zkpaths.DesanitizeEntity(node)
	return &s, err == nil
}

// validPath reports whether an entity's path is valid in ZooKeeper.
func validPath(entity string) bool {
	return !slices.ContainsFunc(strings.Split(entity, "/"), func(name string) bool { return name == "" || name == "." || name == ".." })
}

// nodes reads the znodes of entities; those that are missing, or cannot exist, are empty.
func (a *Accounts) nodes(ctx context.Context, like zkpaths.Read, entities []string) ([]zkpaths.Node, error) {
	var reads []zkpaths.Read
	var at []int
	for i, e := range entities {
		if validPath(e) {
			like.Path = zkpaths.EntityConfigPath(e)
			reads, at = append(reads, like), append(at, i)
		}
	}
	found, err := a.store.Read(ctx, reads)
	if err != nil {
		return nil, fmt.Errorf("read below %s: %w", zkpaths.Config, err)
	}
	nodes := make([]zkpaths.Node, len(entities))
	for i, n := range found {
		if err := n.Error(reads[i].Path); err != nil && n.Code != zkpaths.NoNode {
			return nil, err
		}
		nodes[at[i]] = n
	}
	return nodes, nil
}

// read returns the configurations of entities, such as users/alice; missing ones are empty.
func (a *Accounts) read(ctx context.Context, entities ...string) ([]map[string]string, error) {
	nodes, err := a.nodes(ctx, zkpaths.Read{Op: zkpaths.GetData}, entities)
	sets := make([]map[string]string, len(nodes))
	for i := 0; i < len(nodes) && err == nil; i++ {
		sets[i], err = zkpaths.DecodeConfig(zkpaths.EntityConfigPath(entities[i]), nodes[i].Data)
	}
	return sets, err
}

// children lists the children of entities, or of entity types such as users.
func (a *Accounts) children(ctx context.Context, parents ...string) ([][]string, error) {
	nodes, err := a.nodes(ctx, zkpaths.Read{Op: zkpaths.GetChildren}, parents)
	names := make([][]string, len(nodes))
	for i, n := range nodes {
		names[i] = n.Children
	}
	return names, err
}

// edit returns the edit that applies change to an entity's configuration.
func (a *Accounts) edit(ctx context.Context, entity string, change func(set map[string]string) error) adminzk.Edit {
	emptied := false
	return adminzk.Edit{Path: zkpaths.EntityConfigPath(entity), DropEmpty: true,
		Change: func(before map[string]string) (map[string]string, error) {
			set := map[string]string{}
			maps.Copy(set, before)
			if err := change(set); err != nil {
				return nil, err
			}
			emptied = before != nil && len(set) == 0
			return set, nil
		},
		Written: func() {
			if emptied {
				a.prune(ctx, entity)
			}
		}}
}

// prune removes the empty parents of a deleted entity users/U/clients/C. It ignores errors,
// since an empty znode means the same as none.
func (a *Accounts) prune(ctx context.Context, entity string) {
	parts := strings.Split(entity, "/")
	if len(parts) != 4 {
		return
	}
	clients, user := strings.Join(parts[:3], "/"), strings.Join(parts[:2], "/")
	out, err := a.store.Write(ctx, zkpaths.Unfenced, []zkpaths.Write{{Op: zkpaths.Delete, Path: zkpaths.EntityConfigPath(clients), Version: zkpaths.AnyVersion}})
	if err != nil || out[0].Code != zkpaths.OK {
		return
	}
	path := zkpaths.EntityConfigPath(user)
	nodes, err := a.store.Read(ctx, []zkpaths.Read{{Op: zkpaths.GetData, Path: path}})
	if err != nil || nodes[0].Code != zkpaths.OK || nodes[0].Stat.NumChildren > 0 {
		return
	}
	if set, err := zkpaths.DecodeConfig(path, nodes[0].Data); err != nil || len(set) > 0 {
		return
	}
	_, _ = a.store.Write(ctx, zkpaths.Unfenced, []zkpaths.Write{{Op: zkpaths.Delete, Path: path, Version: nodes[0].Stat.Version}})
}

// duplicates returns the values that occur more than once.
func duplicates[T comparable](all []T) map[T]bool {
	out, seen := map[T]bool{}, map[T]bool{}
	for _, v := range all {
		if seen[v] {
			out[v] = true
		}
		seen[v] = true
	}
	return out
}
