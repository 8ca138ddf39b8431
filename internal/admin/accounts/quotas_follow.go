package accounts

import (
	"context"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/rules/quota"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// lookupTimeout bounds the wait for the address of a host that has a quota.
const lookupTimeout = 2 * time.Second

// Quotas is one node's copy of the client quotas in ZooKeeper. It is not safe for concurrent use.
type Quotas struct {
	enforce func(*quota.Table)
	report  func(error)
	stored  map[string]storedQuotas // by path below /config
}

// storedQuotas is what one znode holds.
type storedQuotas struct {
	entity quota.Entity
	bounds map[quota.Kind]float64
}

// NewQuotas returns an empty copy that passes each new state to enforce. It calls report for each
// znode or value that cannot be used, and goes on as if that one were not there.
func NewQuotas(enforce func(*quota.Table), report func(error)) *Quotas {
	return &Quotas{enforce: enforce, report: report}
}

// Load reads all quotas. After an error the known ones stay in force.
func (q *Quotas) Load(ctx context.Context, z adminzk.Reader) error {
	entities, err := q.below(ctx, z, []string{"users", "clients", "ips"})
	if err != nil {
		return err
	}
	var lists []string
	for _, e := range entities {
		if strings.HasPrefix(e, "users/") {
			lists = append(lists, e+"/clients")
		}
	}
	pairs, err := q.below(ctx, z, lists)
	if err != nil {
		return err
	}
	return q.read(ctx, z, append(entities, pairs...), map[string]storedQuotas{})
}

// Update reads the quotas that changes announce.
func (q *Quotas) Update(ctx context.Context, z adminzk.Reader, changes []zkpaths.ConfigChange) error {
	var entities []string
	for _, c := range changes {
		if _, ok := entityOf(c.EntityPath); ok {
			entities = append(entities, c.EntityPath)
		}
	}
	if len(entities) == 0 {
		return nil
	}
	slices.Sort(entities)
	known := map[string]storedQuotas{}
	maps.Copy(known, q.stored)
	return q.read(ctx, z, slices.Compact(entities), known)
}

func readBelowConfig(ctx context.Context, z adminzk.Reader, like zkpaths.Read, paths []string) ([]zkpaths.Node, error) {
	if len(paths) == 0 {
		return nil, nil
	}
	reads := make([]zkpaths.Read, len(paths))
	for i, path := range paths {
		like.Path = zkpaths.EntityConfigPath(path)
		reads[i] = like
	}
	nodes, err := z.Read(ctx, reads)
	if err != nil {
		return nil, fmt.Errorf("read the quotas below %s: %w", zkpaths.Config, err)
	}
	return nodes, nil
}

// below returns the paths of the parents' children.
func (q *Quotas) below(ctx context.Context, z adminzk.Reader, parents []string) (paths []string, err error) {
	nodes, err := readBelowConfig(ctx, z, zkpaths.Read{Op: zkpaths.GetChildren}, parents)
	for i, n := range nodes {
		if err := n.Error(zkpaths.EntityConfigPath(parents[i])); err != nil && n.Code != zkpaths.NoNode {
			q.report(err)
		}
		for _, name := range n.Children {
			paths = append(paths, parents[i]+"/"+name)
		}
	}
	return paths, err
}

// read puts the entities' quotas into known, and all of known into force.
func (q *Quotas) read(ctx context.Context, z adminzk.Reader, entities []string, known map[string]storedQuotas) error {
	nodes, err := readBelowConfig(ctx, z, zkpaths.Read{Op: zkpaths.GetData}, entities)
	if err != nil {
		return err
	}
	for i, entity := range entities {
		delete(known, entity)
		if s := q.decode(ctx, entity, nodes[i]); len(s.bounds) > 0 {
			known[entity] = s
		}
	}
	q.stored = known
	table := &quota.Table{}
	for _, path := range slices.Sorted(maps.Keys(known)) { // two hosts may have one address
		for kind, bound := range known[path].bounds {
			table.Set(kind, known[path].entity, bound)
		}
	}
	q.enforce(table)
	return nil
}

// decode returns the usable quotas of a znode.
func (q *Quotas) decode(ctx context.Context, entity string, n zkpaths.Node) (s storedQuotas) {
	path := zkpaths.EntityConfigPath(entity)
	set, err := adminzk.ConfigOf(path, n)
	if err != nil { // the error may quote a user's credentials
		q.report(fmt.Errorf("%s cannot be read as a configuration", path))
		return s
	}
	host, ofAddress := strings.CutPrefix(entity, "ips/")
	bounds := map[quota.Kind]float64{}
	for _, kind := range quota.Kinds() {
		if value, ok := set[kind.String()]; ok && ofAddress == (kind == quota.Connections) {
			if bounds[kind], err = kind.Parse(value); err != nil {
				delete(bounds, kind)
				q.report(fmt.Errorf("%s: %w", path, err))
			}
		}
	}
	if len(bounds) == 0 {
		return s
	}
	owner, ok := entityOf(entity)
	if ok && ofAddress && owner.Address != quota.Default() {
		owner.Address, ok = addressOf(ctx, host)
	}
	if !ok {
		q.report(fmt.Errorf("%s names no user, client id or address", path))
		return s
	}
	return storedQuotas{owner, bounds}
}

// entityOf returns whom a path below /config stands for, or false if it is no place for quotas.
func entityOf(path string) (e quota.Entity, ok bool) {
	parts := strings.Split(path, "/")
	ok = validPath(path)
	name := func(node string) quota.Name {
		text, valid := entityName(node)
		if ok = ok && valid; text == nil {
			return quota.Default()
		}
		return quota.Named(*text)
	}
	switch {
	case len(parts) == 2 && parts[0] == "users":
		e.User = name(parts[1])
	case len(parts) == 2 && parts[0] == "clients":
		e.Client = name(parts[1])
	case len(parts) == 2 && parts[0] == "ips":
		e.Address = name(parts[1])
	case len(parts) == 4 && parts[0] == "users" && parts[2] == "clients":
		e.User, e.Client = name(parts[1]), name(parts[3])
	default:
		return e, false
	}
	return e, ok
}

// addressOf returns the address that a znode's name stands for. Of a host it is the first one,
// IPv4 before IPv6, as in Kafka.
func addressOf(ctx context.Context, node string) (quota.Name, bool) {
	host, _ := zkpaths.DesanitizeEntity(node)
	address, err := netip.ParseAddr(host)
	if err != nil {
		ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
		defer cancel()
		all, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
		if err != nil || len(all) == 0 {
			return quota.Name{}, false
		}
		address = all[max(0, slices.IndexFunc(all, func(a netip.Addr) bool { return a.Unmap().Is4() }))]
	}
	return quota.Named(address.Unmap().WithZone("").String()), true
}
