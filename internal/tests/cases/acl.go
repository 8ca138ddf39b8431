package main

import (
	"context"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// zkACL denies reading or writing of a path to controllers and tools, from now on.
// The case's own steps and checks are not affected.
func zkACL(p *player, s *Step) error {
	deny := string(s.Deny)
	if deny == "" || strings.Contains(deny, "read") {
		p.denied[s.Path] |= zkserver.PermRead | zkserver.PermAdmin
	}
	if deny == "" || strings.Contains(deny, "write") {
		p.denied[s.Path] |= zkserver.PermAll &^ zkserver.PermRead
	}
	p.everyStore(func(st *sim.Store) { p.enforceACL(st, s.Path) })
	return nil
}

func (p *player) enforceACL(st *sim.Store, path string) {
	var ops []string
	if p.denied[path]&zkserver.PermRead != 0 {
		ops = append(ops, "get", "children", "exists")
	}
	if p.denied[path]&zkserver.PermWrite != 0 {
		ops = append(ops, "create", "set", "delete")
	}
	for _, op := range ops {
		st.Inject(sim.Fault{Op: op, Path: path, Times: -1, Code: zkpaths.NoAuth})
	}
}

// toolSession is a session that sees and obeys the ACLs of zk-acl steps.
type toolSession struct {
	*sim.Store
	denied map[string]int32
}

func (p *player) toolSession() toolSession {
	st := sim.NewStore(p.w.ZK, func(zkpaths.Notice) {})
	for path := range p.denied {
		p.enforceACL(st, path)
	}
	return toolSession{st, p.denied}
}

// ACL implements zkmeta.ACLSource.
func (s toolSession) ACL(ctx context.Context, path string) ([]zkmeta.ACL, zkpaths.Code, error) {
	nodes, err := s.Read(ctx, []zkpaths.Read{{Op: zkpaths.GetData, Path: path}})
	if err != nil {
		return nil, zkpaths.Failed, err
	}
	if nodes[0].Code != zkpaths.OK {
		return nil, nodes[0].Code, nil
	}
	return []zkmeta.ACL{{Perms: zkserver.PermAll &^ s.denied[path], Scheme: "world", ID: "anyone"}}, zkpaths.OK, nil
}
