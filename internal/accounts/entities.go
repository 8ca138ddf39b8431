package accounts

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Store is what is needed of ZooKeeper.
type Store interface {
	Read(ctx context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error)
	Write(ctx context.Context, fence int32, writes []zkpaths.Write) ([]zkpaths.Outcome, error)
}

// Accounts answers requests about users and clients. Every error that a method
// returns is that of its context; all others are told in the answer.
type Accounts struct {
	store Store
	turns chan struct{} // requests of clients must not stand in the way of others at ZooKeeper
}

// New makes Accounts that are kept in a store.
func New(s Store) *Accounts { return &Accounts{store: s, turns: make(chan struct{}, 8)} }

// refusal is a code with its reason.
type refusal struct {
	code   kafka.ErrorCode
	reason string
}

func (r *refusal) Error() string { return r.reason }
func (r *refusal) Unwrap() error { return r.code }

func refuse(code kafka.ErrorCode, format string, args ...any) error {
	return &refusal{code, fmt.Sprintf(format, args...)}
}

// told is an error as an answer has it; NONE has no message.
func told(err error) (int16, *string) {
	if err == nil {
		return 0, nil
	}
	code := kafka.UnknownServerError
	errors.As(err, &code)
	return int16(code), new(err.Error())
}

// turn waits until few others are at ZooKeeper; done gives the turn back.
func (a *Accounts) turn(ctx context.Context) (done func(), err error) {
	select {
	case a.turns <- struct{}{}:
		return func() { <-a.turns }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// nodeName is an entity's name below its kind; nil stands for all others.
func nodeName(name *string) string {
	if name == nil {
		return zkpaths.DefaultEntity
	}
	return zkpaths.SanitizeEntity(*name)
}

// entityName is the way back.
func entityName(node string) (name *string, ok bool) {
	if node == zkpaths.DefaultEntity {
		return nil, true
	}
	s, err := zkpaths.DesanitizeEntity(node)
	return &s, err == nil
}

// possible reports whether ZooKeeper could have an entity's node.
func possible(entity string) bool {
	return !slices.ContainsFunc(strings.Split(entity, "/"), func(name string) bool { return name == "" || name == "." || name == ".." })
}

// nodes reads the znodes of entities; those that are missing, or cannot exist, are empty.
func (a *Accounts) nodes(ctx context.Context, like zkpaths.Read, entities []string) ([]zkpaths.Node, error) {
	var reads []zkpaths.Read
	var at []int
	for i, e := range entities {
		if possible(e) {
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

// children returns the names below entities, or below kinds of them, such as users.
func (a *Accounts) children(ctx context.Context, parents ...string) ([][]string, error) {
	nodes, err := a.nodes(ctx, zkpaths.Read{Op: zkpaths.GetChildren}, parents)
	names := make([][]string, len(nodes))
	for i, n := range nodes {
		names[i] = n.Children
	}
	return names, err
}

// tries bounds how often a write is tried that others are in the way of.
const tries = 10

// alter replaces what is configured for an entity by what change makes of it,
// under the version that was read, then tells all brokers. With dry nothing is
// written.
func (a *Accounts) alter(ctx context.Context, entity string, dry bool, change func(set map[string]string) error) error {
	path := zkpaths.EntityConfigPath(entity)
	for range tries {
		nodes, err := a.store.Read(ctx, []zkpaths.Read{{Op: zkpaths.GetData, Path: path}})
		if err != nil {
			return fmt.Errorf("read %s: %w", path, err)
		}
		set, n := map[string]string{}, nodes[0]
		if n.Code != zkpaths.NoNode {
			if err := n.Error(path); err != nil {
				return err
			}
			if set, err = zkpaths.DecodeConfig(path, n.Data); err != nil {
				return err
			}
		}
		if err := change(set); err != nil || dry {
			return err
		}
		w := zkpaths.Write{Op: zkpaths.Set, Path: path, Data: zkpaths.EncodeConfig(set), Version: n.Stat.Version}
		switch {
		case n.Code == zkpaths.NoNode && len(set) == 0:
			return a.announce(ctx, entity) // nothing was there, and nothing is to be
		case n.Code == zkpaths.NoNode:
			w.Op = zkpaths.Create
		case len(set) == 0 && n.Stat.NumChildren == 0:
			w.Op, w.Data = zkpaths.Delete, nil
		}
		out, err := a.store.Write(ctx, zkpaths.Unfenced, []zkpaths.Write{w})
		if err != nil {
			return fmt.Errorf("write %s: %w", path, err)
		}
		switch out[0].Code {
		case zkpaths.OK:
			if w.Op == zkpaths.Delete {
				a.prune(ctx, entity)
			}
			return a.announce(ctx, entity)
		case zkpaths.BadVersion, zkpaths.NodeExists, zkpaths.NotEmpty: // somebody was faster
		case zkpaths.NoNode: // deleted just now, or the first of its kind
			if err := a.makeParents(ctx, entity); err != nil {
				return err
			}
		default:
			return out[0].Error(path)
		}
	}
	return errors.New(path + ": somebody else changes it all the time; try again")
}

// makeParents creates the nodes above an entity's.
func (a *Accounts) makeParents(ctx context.Context, entity string) error {
	writes := []zkpaths.Write{{Op: zkpaths.Create, Path: zkpaths.Config}}
	parts := strings.Split(entity, "/")
	for i := 1; i < len(parts); i++ {
		w := zkpaths.Write{Op: zkpaths.Create, Path: zkpaths.EntityConfigPath(strings.Join(parts[:i], "/"))}
		if i == 2 { // a user without settings of its own
			w.Data = zkpaths.EncodeConfig(nil)
		}
		writes = append(writes, w)
	}
	out, err := a.store.Write(ctx, zkpaths.Unfenced, writes)
	if err != nil {
		return fmt.Errorf("create what %s stands below: %w", entity, err)
	}
	for i, o := range out {
		if o.Code != zkpaths.OK && o.Code != zkpaths.NodeExists {
			return o.Error(writes[i].Path)
		}
	}
	return nil
}

// prune removes the user's node above an entity users/U/clients/C that is gone,
// if nothing is in it any more. It may stay: an empty one means the same.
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
	_, _ = a.store.Write(ctx, zkpaths.Unfenced, []zkpaths.Write{{Op: zkpaths.Delete, Path: path, Version: nodes[0].Stat.Version}}) // see above
}

// announce tells all brokers that an entity has another configuration.
func (a *Accounts) announce(ctx context.Context, entity string) error {
	note := zkpaths.Write{Op: zkpaths.CreateSequential, Path: zkpaths.ConfigChangePrefix, Data: zkpaths.EncodeConfigChange(zkpaths.ConfigChange{EntityPath: entity})}
	for range 2 {
		out, err := a.store.Write(ctx, zkpaths.Unfenced, []zkpaths.Write{note})
		if err != nil {
			return fmt.Errorf("announce the change below %s: %w", zkpaths.ConfigChanges, err)
		}
		if out[0].Code != zkpaths.NoNode {
			return out[0].Error(zkpaths.ConfigChanges)
		}
		parents := []zkpaths.Write{{Op: zkpaths.Create, Path: zkpaths.Config}, {Op: zkpaths.Create, Path: zkpaths.ConfigChanges}}
		if _, err := a.store.Write(ctx, zkpaths.Unfenced, parents); err != nil {
			return fmt.Errorf("create %s: %w", zkpaths.ConfigChanges, err)
		}
	}
	return fmt.Errorf("%s is not there", zkpaths.ConfigChanges)
}

// twice gives what is in a list more than once.
func twice[T comparable](all []T) map[T]bool {
	out, seen := map[T]bool{}, map[T]bool{}
	for _, v := range all {
		if seen[v] {
			out[v] = true
		}
		seen[v] = true
	}
	return out
}
