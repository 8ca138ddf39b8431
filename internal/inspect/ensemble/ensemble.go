// Package ensemble finds out whether the servers of a ZooKeeper address hold the same data. A client
// talks to any one of them, so it never notices if they do not.
package ensemble

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Session is a session with one server, without a chroot.
type Session interface {
	Sync(context.Context) error
	Read(context.Context, []zkpaths.Read) ([]zkpaths.Node, error)
	Close(context.Context) error
}

// Client says how to reach the servers.
type Client struct {
	Servers []string
	Chroot  string
	Timeout time.Duration // for each of the two readings; all servers are asked at the same time
	// Dial opens a session with one server, and says whether that is in read-only mode.
	Dial func(ctx context.Context, server string) (_ Session, readOnly bool, _ error)
}

// Answers is what the servers said.
type Answers struct {
	Servers     []Server // in the order of the address
	Differences []Difference
}

// Server is one server. It is compared with the others only if it answered and has a quorum.
type Server struct {
	Address  string
	Err      error
	ReadOnly bool
	Empty    bool // it has none of the znodes that are compared

	values []string // by witness; nil if it is not compared
}

// Difference is a znode on which servers disagree.
type Difference struct {
	Path string
	Says string // what each server has
}

// witness is a small znode that tells one cluster, or one state of it, from another.
type witness struct {
	zkpaths.Read
	describe func(zkpaths.Node) string
}

// Servers that were started on copies of one data directory have the same cluster id, and differ
// in the others. The lists of members in /zookeeper/config differ in healthy ensembles too.
var clusterWitnesses = []witness{
	{zkpaths.Read{Op: zkpaths.GetData, Path: zkpaths.ClusterID}, func(n zkpaths.Node) string {
		if id, err := zkpaths.DecodeClusterID(n.Data); err == nil {
			return id
		}
		return "unusable"
	}},
	{zkpaths.Read{Op: zkpaths.GetData, Path: zkpaths.Controller}, func(n zkpaths.Node) string {
		holder := "unusable"
		if c, err := zkpaths.DecodeController(n.Data); err == nil {
			holder = humanize.Broker(c.Broker)
		}
		return fmt.Sprintf("%s (session %#x)", holder, uint64(n.Stat.EphemeralOwner))
	}},
	lastWrite(zkpaths.ControllerEpoch),
	{zkpaths.Read{Op: zkpaths.GetChildren, Path: zkpaths.BrokerIDs}, func(n zkpaths.Node) string { return "[" + strings.Join(n.Children, ",") + "]" }},
	{zkpaths.Read{Op: zkpaths.Exists, Path: zkpaths.BrokerTopics}, func(n zkpaths.Node) string { return humanize.Counted(int(n.Stat.NumChildren), "topic") }},
}

// lastWrite compares a znode without reading its data, which may be large.
func lastWrite(path string) witness {
	return witness{zkpaths.Read{Op: zkpaths.Exists, Path: path}, func(n zkpaths.Node) string { return fmt.Sprintf("written at zxid %#x", n.Stat.Mzxid) }}
}

const missing = "missing"

// maxZnodes bounds the reads of Compare, since a broker that lags may differ on every partition.
const maxZnodes = 1000

// Ask compares the znodes that identify a cluster. It returns nothing if c is nil or has only one server.
func (c *Client) Ask(ctx context.Context) Answers {
	if c == nil {
		return Answers{}
	}
	return c.ask(ctx, c.Servers, clusterWitnesses)
}

// Compare compares the first maxZnodes of paths on the servers that answered in earlier, a result of Ask.
// A server that has missed some transactions looks like the others in Ask.
func (c *Client) Compare(ctx context.Context, earlier Answers, paths []string) []Difference {
	if c == nil || len(paths) == 0 {
		return nil
	}
	serving := slicesx.Filter(earlier.Servers, func(s Server) bool { return s.Err == nil && !s.ReadOnly })
	addresses := slicesx.Map(serving, func(s Server) string { return s.Address })
	return c.ask(ctx, addresses, slicesx.Map(paths[:min(len(paths), maxZnodes)], lastWrite)).Differences
}

// ask reads each server in a session of its own.
//
// Each reading follows a sync, so a follower that lags catches up first. A write between the readings of
// two servers makes them differ too, so all are then read again: the second reading of the server that
// was behind has that write. A difference counts only if no server's value has changed.
func (c *Client) ask(ctx context.Context, addresses []string, witnesses []witness) (a Answers) {
	a.Servers = slicesx.Map(slicesx.Distinct(addresses), func(address string) Server { return Server{Address: address} })
	if len(a.Servers) < 2 {
		return Answers{}
	}
	sessions := make([]Session, len(a.Servers))
	each := func(ctx context.Context, limit time.Duration, do func(ctx context.Context, i int, s *Server)) {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		var wg sync.WaitGroup
		for i := range a.Servers {
			wg.Go(func() { do(ctx, i, &a.Servers[i]) })
		}
		wg.Wait()
	}
	defer each(context.WithoutCancel(ctx), time.Second, func(ctx context.Context, i int, _ *Server) {
		if sessions[i] != nil {
			_ = sessions[i].Close(ctx) // it owns no znodes, and expires by itself
		}
	})
	read := func(ctx context.Context, i int, s *Server) {
		if s.Err != nil || s.ReadOnly {
			return
		}
		if sessions[i] == nil {
			sessions[i], s.ReadOnly, s.Err = c.Dial(ctx, s.Address)
		}
		if s.Err == nil && !s.ReadOnly {
			s.values, s.Err = c.read(ctx, sessions[i], witnesses)
		}
		s.Empty = s.values != nil && !slices.ContainsFunc(s.values, func(v string) bool { return v != missing })
	}
	each(ctx, c.Timeout, read)
	if first := a.differences(witnesses); first != nil {
		each(ctx, c.Timeout, read)
		a.Differences = slicesx.Filter(a.differences(witnesses), func(d Difference) bool { return slices.Contains(first, d) })
	}
	return a
}

func (c *Client) read(ctx context.Context, s Session, witnesses []witness) ([]string, error) {
	if err := s.Sync(ctx); err != nil {
		return nil, fmt.Errorf("sync: %w", err)
	}
	nodes, err := s.Read(ctx, slicesx.Map(witnesses, func(w witness) zkpaths.Read { return zkpaths.Read{Op: w.Op, Path: path.Join(c.Chroot, w.Path)} }))
	if err != nil {
		return nil, err
	}
	values := make([]string, len(nodes))
	for i, n := range nodes {
		switch n.Code {
		case zkpaths.OK:
			values[i] = witnesses[i].describe(n)
		case zkpaths.NoNode:
			values[i] = missing
		case zkpaths.NoAuth: // it says nothing about the data, and the value stays empty
		default:
			return nil, n.Error(witnesses[i].Path)
		}
	}
	return values, nil
}

func (a Answers) differences(witnesses []witness) (all []Difference) {
	for i, w := range witnesses {
		var values []string
		holders := map[string][]string{}
		for _, s := range a.Servers {
			if s.values == nil || s.values[i] == "" {
				continue
			}
			value := s.values[i]
			if holders[value] == nil {
				values = append(values, value)
			}
			holders[value] = append(holders[value], s.Address)
		}
		if len(values) > 1 {
			all = append(all, Difference{w.Path, strings.Join(slicesx.Map(values, func(v string) string { return v + " on " + humanize.Series(holders[v]) }), ", but ")})
		}
	}
	return all
}
