package cluster

import "slices"

// faultOp is what a process needs to know about one of brokers.FaultOps.
type faultOp struct {
	done    string // the words that follow "broker 2"
	endedBy string // the operation that ends the fault while the broker runs
	traits  faultTraits
	// One of needs must be given, and any of takes may be. Both have the names of the fault command's flags.
	needs, takes []string
}

type faultTraits uint8

const (
	closesPorts      faultTraits = 1 << iota // the broker closes its ports, after it has replied
	movesController                          // the controller leaves the broker first
	losesSession                             // the broker stands for election again with its next session
	candidateReturns                         // the broker can be elected again
	controllerReacts                         // the controller sends requests without waiting for a timeout
	followersCatchUp                         // replicas that have fallen behind can rejoin their ISRs
	needsBounce                              // only a new process gets failed replicas back, and the requests that it has refused
)

// faultOps has a row for each of brokers.FaultOps.
var faultOps = map[string]faultOp{
	"kill":           {done: "killed", traits: closesPorts | movesController | controllerReacts},
	"crash":          {done: "crashed", traits: closesPorts | movesController},
	"stop":           {done: "stopped", traits: closesPorts | movesController | controllerReacts},
	"start":          {done: "started", traits: candidateReturns | controllerReacts | followersCatchUp},
	"restart":        {done: "restarted", traits: candidateReturns | controllerReacts | followersCatchUp},
	"bounce":         {done: "killed and started again", traits: closesPorts | movesController | candidateReturns | controllerReacts | followersCatchUp},
	"expire-session": {done: "lost its ZooKeeper session", traits: movesController | losesSession | candidateReturns | controllerReacts | followersCatchUp},
	"pause":          {done: "paused replication", endedBy: "resume", takes: []string{"follower", "partitions"}},
	"slow":           {done: "slowed replication", endedBy: "resume", needs: []string{"delay", "bytes-per-second"}, takes: []string{"follower", "partitions"}},
	"resume":         {done: "resumed replication", traits: followersCatchUp, takes: []string{"follower", "partitions"}},
	"cut":            {done: "cut off", endedBy: "mend", needs: []string{"peer"}},
	"cut-zookeeper":  {done: "cut off from ZooKeeper", endedBy: "mend", traits: movesController | losesSession | controllerReacts},
	"mend":           {done: "reconnected", traits: followersCatchUp, takes: []string{"peer"}},
	"refuse":         {done: "closed its port", endedBy: "accept", traits: closesPorts | movesController},
	"accept":         {done: "opened its port", traits: candidateReturns | followersCatchUp},
	"freeze":         {done: "frozen", endedBy: "thaw", traits: movesController},
	"thaw":           {done: "thawed", traits: candidateReturns | controllerReacts | followersCatchUp},
	"hang":           {done: "stopped answering the controller", endedBy: "unhang"},
	"unhang":         {done: "answers the controller again", traits: followersCatchUp},
	"answer":         {done: "answers the controller with an error", endedBy: "clear", traits: needsBounce, needs: []string{"error"}, takes: []string{"api", "times", "partitions"}},
	"fail-log-dir":   {done: "lost a log directory", traits: controllerReacts | needsBounce, takes: []string{"partitions"}},
	"skew":           {done: "shifted its clock", endedBy: "clear", needs: []string{"delay"}},
	"clear":          {done: "cleared of answer, hang, cut, skew and the faults on its followers", traits: followersCatchUp},
	"status":         {},
}

// opHas reports whether an operation has a trait. An unknown operation has none.
func opHas(op string, t faultTraits) bool { return faultOps[op].traits&t != 0 }

// opsWith returns the operations that have a trait.
func opsWith(t faultTraits) (ops []string) {
	for op := range faultOps {
		if opHas(op, t) {
			ops = append(ops, op)
		}
	}
	return ops
}

// FaultFields returns the fields of which one of brokers.FaultOps needs one, and all fields that apply to it.
// They have the names of the fault command's flags.
func FaultFields(op string) (needs, applicable []string) {
	row := faultOps[op]
	return row.needs, slices.Concat(row.needs, row.takes)
}
