package durability

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// Op is a fault, its removal, or an admin operation.
type Op string

// The operations. Run performs Move and Prefer itself and passes the others to Cluster.Do.
const (
	Kill     Op = "kill"     // stop a broker without controlled shutdown
	Crash    Op = "crash"    // like Kill, but its session lasts until the timeout
	Restart  Op = "restart"  // start it again with its logs
	Pause    Op = "pause"    // stop its replica fetchers
	Freeze   Op = "freeze"   // suspend the whole process
	Resume   Op = "resume"   // undo Pause, Slow and Freeze
	Slow     Op = "slow"     // throttle its replica fetchers
	Cut      Op = "cut"      // block traffic between it and a peer
	Mend     Op = "mend"     // undo Cut
	Expire   Op = "expire"   // expire its ZooKeeper session
	Failover Op = "failover" // force a controller election
	Move     Op = "move"     // reassign a partition
	Prefer   Op = "prefer"   // elect preferred leaders

	Relocate          Op = "relocate"           // in Copy: move one of its replicas to another log directory
	ElectTransactions Op = "elect-transactions" // in Copy: hand a transaction coordinator's work to another broker
	ElectGroup        Op = "elect-group"        // the same for the group's coordinator
)

// Act is an operation with its arguments.
type Act struct {
	Op     Op
	Broker int32
	Peer   int32  // with Cut
	Bytes  int64  // with Slow: bytes per second
	Only   string // with Pause: partitions such as "t-0 t-1", if not all
}

// String returns the action in short form.
func (a Act) String() string {
	s := string(a.Op)
	if !slices.Contains([]Op{Failover, Move, Prefer, ElectTransactions, ElectGroup}, a.Op) {
		s += fmt.Sprintf(" %d", a.Broker)
	}
	if a.Op == Cut {
		s += fmt.Sprintf("-%d", a.Peer)
	}
	if a.Op == Slow {
		s += fmt.Sprintf(" %d B/s", a.Bytes)
	}
	return s
}

// Cluster is the cluster under test.
type Cluster interface {
	Seeds() []string // HOST:PORT
	Brokers() []int32
	Peers() []int32 // valid peers for Cut: brokers and possibly controllers
	Ops() []Op      // the operations that Do supports
	Do(ctx context.Context, a Act) error
	// Heal removes all faults. It need not wait for the brokers to recover.
	Heal(ctx context.Context) error
	// Uncleanly reports whether any leader was elected from outside an ISR so far.
	Uncleanly(ctx context.Context) (bool, error)
}

// faultPicker chooses random actions and tracks which brokers are down or frozen.
type faultPicker struct {
	rng    *rand.Rand
	ids    []int32
	peers  []int32
	ops    []Op
	down   map[int32]bool // killed or crashed
	frozen map[int32]bool
}

func newFaultPicker(seed uint64, c Cluster) *faultPicker {
	f := &faultPicker{rng: rand.New(rand.NewPCG(seed, 0x6c6f73736c657373)), ids: slices.Clone(c.Brokers()), peers: slices.Clone(c.Peers()), down: map[int32]bool{}, frozen: map[int32]bool{}}
	f.ops = append(slices.Clone(c.Ops()), Move, Prefer)
	slices.Sort(f.ids)
	slices.Sort(f.peers)
	slices.Sort(f.ops)
	return f
}

// next returns a delay and an action that is valid in the current state.
func (f *faultPicker) next() (time.Duration, Act) {
	pause := time.Duration(20+f.rng.IntN(380)) * time.Millisecond
	for {
		a := Act{Op: f.ops[f.rng.IntN(len(f.ops))], Broker: f.ids[f.rng.IntN(len(f.ids))]}
		gone := f.down[a.Broker]
		switch a.Op {
		case Kill, Crash:
			if gone || f.frozen[a.Broker] {
				continue
			}
			f.down[a.Broker] = true
		case Restart:
			// Pick among the stopped brokers, so that most brokers are up most of the time.
			if len(f.down) == 0 {
				continue
			}
			a.Broker = f.oneOf(f.down)
			delete(f.down, a.Broker)
		case Freeze:
			if gone || len(f.frozen) > 0 {
				continue
			}
			f.frozen[a.Broker] = true
		case Resume:
			if len(f.frozen) > 0 {
				a.Broker = f.oneOf(f.frozen)
				delete(f.frozen, a.Broker)
			} else if gone {
				continue
			}
		case Cut:
			if a.Peer = f.peers[f.rng.IntN(len(f.peers))]; a.Peer == a.Broker || gone || f.frozen[a.Broker] {
				continue
			}
		case Slow:
			if a.Bytes = 1 << (9 + f.rng.IntN(8)); gone || f.frozen[a.Broker] {
				continue
			}
		case Pause, Mend, Expire:
			if gone || f.frozen[a.Broker] {
				continue
			}
		}
		return pause, a
	}
}

// undo reverts the state change that next recorded for an action that failed.
func (f *faultPicker) undo(a Act) {
	switch a.Op {
	case Kill, Crash:
		delete(f.down, a.Broker)
	case Restart:
		f.down[a.Broker] = true
	case Freeze:
		delete(f.frozen, a.Broker)
	}
}

func (f *faultPicker) oneOf(set map[int32]bool) int32 {
	ids := slices.Sorted(maps.Keys(set))
	return ids[f.rng.IntN(len(ids))]
}

// summary counts actions by kind: "3 kill, 2 move".
func summary(acts []Act) string {
	count := map[Op]int{}
	for _, a := range acts {
		count[a.Op]++
	}
	var parts []string
	for _, op := range slices.Sorted(maps.Keys(count)) {
		parts = append(parts, fmt.Sprintf("%d %s", count[op], op))
	}
	return strings.Join(parts, ", ")
}
