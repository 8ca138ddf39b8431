package sim

import (
	"context"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/rules/lostwrite"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// maxFrame is jute.maxbuffer, the largest request a server accepts.
const maxFrame = 0xFFFFF

var _ controller.Store = (*Store)(nil)

// Store implements controller.Store with one ZooKeeper session. Each fenced write is a separate
// transaction. Notifications reach a callback in order, before the call that triggered them
// returns.
type Store struct {
	zk      *ZooKeeper
	session int64
	notice  func(zkpaths.Notice)
	faults  []*Fault

	// Before, if set, is called before every read and write, so a test can act in mid-handler.
	Before func(step Step)
	// After, if set, is called once a write is applied and its notifications are delivered, before the
	// call returns. For a transaction it receives the first write.
	After func(step Step)
}

// Step names one operation of a handler, as case files name it: "children
// /brokers/ids", "get /brokers/ids/3", "set /controller_epoch".
type Step struct{ Op, Path string }

// String returns op and path.
func (s Step) String() string { return s.Op + " " + s.Path }

// Effect is what a Fault does.
type Effect uint8

const (
	FailWith   Effect = iota // the operation is not applied and returns Code
	LoseAnswer               // the operation is applied, but Write must look it up, and Transact returns ErrUnknownOutcome
	Expire                   // the session expires
)

// Fault describes a failure to inject into matching operations.
type Fault struct {
	Op     string // "get", "children", "exists", "create", "set", "delete", "check"; "" is any
	Path   string // a path, or a prefix that ends with *; "" is any
	Skip   int    // number of matching operations to let pass first
	Times  int    // number to fail after that; 0 means one, negative means all
	Effect Effect
	Code   zkpaths.Code
}

// injected is the error of an operation that a Fault has failed.
type injected struct {
	step Step
	code zkpaths.Code
}

func (e injected) Error() string { return e.step.String() + ": fault injected" }

func (e injected) Is(target error) bool {
	return target == zkpaths.ErrNoAuth && e.code == zkpaths.NoAuth
}

// NewStore returns a Store with a session of its own. If notice is nil, notices are dropped.
func NewStore(zk *ZooKeeper, notice func(zkpaths.Notice)) *Store {
	s := &Store{zk: zk, notice: notice}
	s.Reconnect()
	return s
}

// Reconnect opens a new session, as a client does after expiry.
func (s *Store) Reconnect() { s.Attach(s.zk.NewSession()) }

// Attach makes the store use a session that is already open.
func (s *Store) Attach(session int64) {
	s.session = session
	s.zk.Listen(zkserver.Watcher(session), s.notice)
}

// Session returns the id of the session in use.
func (s *Store) Session() int64 { return s.session }

// Inject adds a fault. Faults are tried in the order they were added.
func (s *Store) Inject(f Fault) {
	if f.Times == 0 {
		f.Times = 1
	}
	s.faults = append(s.faults, &f)
}

// ClearFaults removes all pending faults.
func (s *Store) ClearFaults() { s.faults = nil }

// fault returns the first fault that applies to st and counts the use. It returns nil if none does.
func (s *Store) fault(st Step) *Fault {
	for _, f := range s.faults {
		if f.Times == 0 || f.Op != "" && f.Op != st.Op || !matchPath(f.Path, st.Path) {
			continue
		}
		if f.Skip > 0 {
			f.Skip--
			continue
		}
		f.Times--
		return f
	}
	return nil
}

func matchPath(pattern, path string) bool {
	if prefix, ok := strings.CutSuffix(pattern, "*"); ok {
		return strings.HasPrefix(path, prefix)
	}
	return pattern == "" || pattern == path
}

// begin calls Before and returns the fault for st, if any. It fails if ctx or the session has
// ended.
func (s *Store) begin(ctx context.Context, st Step) (*Fault, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if s.Before != nil {
		s.Before(st)
	}
	f := s.fault(st)
	if f != nil && f.Effect == Expire {
		s.zk.EndSession(s.session)
	}
	if !s.zk.Tree.Alive(s.session) {
		return nil, zkpaths.ErrSessionExpired
	}
	return f, nil
}

var readNames = map[zkpaths.ReadOp]string{zkpaths.GetData: "get", zkpaths.GetChildren: "children", zkpaths.Exists: "exists"}

// Read performs the reads in order. If ctx or the session ends, it returns the results so far.
func (s *Store) Read(ctx context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error) {
	out := make([]zkpaths.Node, len(reads))
	for i, r := range reads {
		f, err := s.begin(ctx, Step{readNames[r.Op], r.Path})
		if err != nil {
			return out[:i], err
		}
		if f != nil && f.Effect == FailWith {
			out[i] = zkpaths.Node{Code: f.Code, Err: injected{Step{readNames[r.Op], r.Path}, f.Code}}
			continue
		}
		out[i] = s.read(r)
	}
	return out, nil
}

func (s *Store) read(r zkpaths.Read) zkpaths.Node {
	var n zkpaths.Node
	var stat zkserver.Stat
	var code zkserver.Code
	kind := zkserver.DataWatch
	who := zkserver.Who{Session: s.session}
	switch r.Op {
	case zkpaths.GetData:
		n.Data, stat, code = s.zk.Tree.GetData(who, r.Path)
	case zkpaths.GetChildren:
		kind = zkserver.ChildWatch
		n.Children, stat, code = s.zk.Tree.GetChildren(who, r.Path)
	case zkpaths.Exists:
		stat, code = s.zk.Tree.Exists(who, r.Path)
	}
	if r.Watch && (code == zkserver.OK || code == zkserver.NoNode && r.Op == zkpaths.Exists) {
		s.zk.Tree.Watch(zkserver.Watcher(s.session), kind, r.Path)
	}
	n.Code, n.Err = codeOf(code)
	n.Stat = zkpaths.Stat{Czxid: stat.Czxid, Mzxid: stat.Mzxid, Version: stat.Version,
		EphemeralOwner: stat.EphemeralOwner, NumChildren: stat.NumChildren, Mtime: stat.Mtime}
	return n
}

func codeOf(c zkserver.Code) (zkpaths.Code, error) {
	switch c {
	case zkserver.OK:
		return zkpaths.OK, nil
	case zkserver.NoNode:
		return zkpaths.NoNode, nil
	case zkserver.NodeExists:
		return zkpaths.NodeExists, nil
	case zkserver.BadVersion:
		return zkpaths.BadVersion, nil
	case zkserver.NotEmpty:
		return zkpaths.NotEmpty, nil
	case zkserver.NoAuth:
		return zkpaths.NoAuth, nil
	}
	return zkpaths.Failed, c
}

var writeNames = map[zkpaths.WriteOp]string{zkpaths.Create: "create", zkpaths.CreateEphemeral: "create",
	zkpaths.CreateSequential: "create", zkpaths.Set: "set", zkpaths.Delete: "delete", zkpaths.Check: "check"}

func opOf(w zkpaths.Write) zkserver.Op {
	op := zkserver.Op{Path: w.Path, Data: w.Data, Version: w.Version}
	switch w.Op {
	case zkpaths.Create:
		op.ACL = zkserver.OpenACL()
	case zkpaths.CreateEphemeral:
		op.Mode, op.ACL = zkserver.Ephemeral, zkserver.OpenACL()
	case zkpaths.CreateSequential:
		op.Mode, op.ACL = zkserver.PersistentSequential, zkserver.OpenACL()
	case zkpaths.Set:
		op.Kind = zkserver.OpSet
	case zkpaths.Delete:
		op.Kind = zkserver.OpDelete
	case zkpaths.Check:
		op.Kind = zkserver.OpCheck
	}
	return op
}

func outcomeOf(r zkserver.OpResult) zkpaths.Outcome {
	out := zkpaths.Outcome{Version: r.Stat.Version, Zxid: r.Stat.Mzxid, Path: r.Path}
	out.Code, out.Err = codeOf(r.Code)
	return out
}

// Write applies each write separately, fenced by the version of /controller_epoch. After a lost
// response it reads the znode like the real store, and repeats only a write that was not applied.
func (s *Store) Write(ctx context.Context, fence int32, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	out := make([]zkpaths.Outcome, len(writes))
	for i, w := range writes {
		f, err := s.begin(ctx, Step{writeNames[w.Op], w.Path})
		if err != nil {
			return out[:i], err
		}
		if f != nil && f.Effect == FailWith {
			out[i] = zkpaths.Outcome{Code: f.Code, Err: injected{Step{writeNames[w.Op], w.Path}, f.Code}}
			continue
		}
		if tooLarge(w) {
			out[i] = zkpaths.Outcome{Code: zkpaths.TooLarge}
			continue
		}
		if f != nil && f.Effect == LoseAnswer {
			if settled := s.writeUnanswered(fence, w); settled != nil {
				out[i] = settled[0]
				continue
			}
		}
		if out[i], err = s.write(fence, w); err != nil {
			return out[:i], err
		}
	}
	return out, nil
}

// writeUnanswered sends a write and returns what its znode shows of it, or nil if it must be repeated.
func (s *Store) writeUnanswered(fence int32, w zkpaths.Write) []zkpaths.Outcome {
	before := s.zk.Tree.Zxid()
	lost, _ := s.write(fence, w) // a repeat meets the fence again
	var found lostwrite.Finding
	if w.Op != zkpaths.CreateSequential {
		found = lostwrite.Find(w, s.read(zkpaths.Read{Op: zkpaths.GetData, Path: w.Path}), before, s.session)
	} else if n := s.read(zkpaths.Read{Op: zkpaths.GetData, Path: lost.Path}); n.Code == zkpaths.OK && lostwrite.SameData(w.Data, n.Data) {
		found = lostwrite.Applied(zkpaths.Outcome{Zxid: n.Stat.Czxid, Path: lost.Path})
	} else {
		found = lostwrite.NotSeen()
	}
	return lostwrite.Settle([]zkpaths.Write{w}, []lostwrite.Finding{found})
}

func (s *Store) write(fence int32, w zkpaths.Write) (zkpaths.Outcome, error) {
	if fence == zkpaths.Unfenced {
		res := s.zk.Multi(s.session, []zkserver.Op{opOf(w)})
		s.callAfter(res, w)
		return outcomeOf(res.Ops[0]), nil
	}
	res := s.zk.Multi(s.session, []zkserver.Op{{Kind: zkserver.OpCheck, Path: zkpaths.ControllerEpoch, Version: fence}, opOf(w)})
	s.callAfter(res, w)
	switch res.Ops[0].Code {
	case zkserver.BadVersion:
		return zkpaths.Outcome{}, zkpaths.ErrControllerMoved
	case zkserver.NoNode:
		return zkpaths.Outcome{}, zkpaths.ErrFenceLost
	}
	return outcomeOf(res.Ops[1]), nil
}

// callAfter calls After if the transaction succeeded.
func (s *Store) callAfter(res zkserver.Result, first zkpaths.Write) {
	if s.After != nil && res.Code() == zkserver.OK {
		s.After(Step{writeNames[first.Op], first.Path})
	}
}

// Transact applies all writes or none. A fault in one write affects the whole transaction.
func (s *Store) Transact(ctx context.Context, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	lost := false
	ops := make([]zkserver.Op, len(writes))
	for i, w := range writes {
		f, err := s.begin(ctx, Step{writeNames[w.Op], w.Path})
		if err != nil {
			return nil, err
		}
		if f != nil && f.Effect == FailWith {
			return rolledBack(len(writes), i, zkpaths.Outcome{Code: f.Code, Err: injected{Step{writeNames[w.Op], w.Path}, f.Code}}), nil
		}
		if tooLarge(w) {
			return rolledBack(len(writes), i, zkpaths.Outcome{Code: zkpaths.TooLarge}), nil
		}
		lost = lost || f != nil && f.Effect == LoseAnswer
		ops[i] = opOf(w)
	}
	res := s.zk.Multi(s.session, ops)
	if len(writes) > 0 {
		s.callAfter(res, writes[0])
	}
	if lost {
		return nil, zkpaths.ErrUnknownOutcome
	}
	out := make([]zkpaths.Outcome, len(writes))
	for i, r := range res.Ops {
		out[i] = outcomeOf(r)
	}
	return out, nil
}

func tooLarge(w zkpaths.Write) bool { return len(w.Path)+len(w.Data)+256 > maxFrame }

// notApplied is the error of a write that was rolled back. It reads like the real store's, and also matches the server's code.
type notApplied struct{}

func (notApplied) Error() string { return lostwrite.ErrRolledBack.Error() }

func (notApplied) Unwrap() []error {
	return []error{lostwrite.ErrRolledBack, zkserver.RuntimeInconsistency}
}

// rolledBack returns the outcomes of a transaction of n writes that failed at write i.
func rolledBack(n, i int, why zkpaths.Outcome) []zkpaths.Outcome {
	out := slices.Repeat([]zkpaths.Outcome{{Code: zkpaths.Failed, Err: notApplied{}}}, n)
	out[i] = why
	return out
}
