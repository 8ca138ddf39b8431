package zktest

import (
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/ports/requestfault"
)

// faultOwner is a test with the faults on requests that it has set.
type faultOwner struct {
	test      testing.TB // nil for the caller of NewCluster
	goroutine string
	faults    []requestfault.Mark
	mayMiss   bool // its misses only warn
}

// faultOwners tells which of the tests on a cluster has set a fault. The methods that set faults take no
// test, and tests may run in parallel, so only the calling goroutine can tell.
type faultOwners struct {
	mu      sync.Mutex
	running []*faultOwner // oldest first, so the first has started the cluster
}

// add registers the test that runs on this goroutine. It may be nil.
func (o *faultOwners) add(t testing.TB) *faultOwner {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, parent := range o.running {
		if parent.test != nil && strings.HasPrefix(t.Name()+"/", parent.test.Name()+"/") {
			parent.mayMiss = true // -run may leave out the subtest that would meet its faults
		}
	}
	owner := &faultOwner{test: t, goroutine: goroutineID()}
	o.running = append(o.running, owner)
	return owner
}

// remove ends the changes to an owner, so that the caller can read it.
func (o *faultOwners) remove(owner *faultOwner) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.running = slices.DeleteFunc(o.running, func(other *faultOwner) bool { return other == owner })
}

// callers returns the owners that may be making the present call, oldest first.
func (o *faultOwners) callers() []*faultOwner {
	id := goroutineID()
	for _, owner := range slices.Backward(o.running) {
		if owner.goroutine == id {
			return []*faultOwner{owner}
		}
	}
	return o.running
}

// assign gives a new fault to the calling test. If that is in doubt, none that may have set it can fail for a miss.
func (o *faultOwners) assign(fault requestfault.Mark) {
	o.mu.Lock()
	defer o.mu.Unlock()
	callers := o.callers()
	if len(callers) == 0 { // the cluster is closed
		return
	}
	newest := callers[len(callers)-1]
	newest.faults = append(newest.faults, fault)
	if len(callers) > 1 {
		allowMisses(callers)
	}
}

// allowCallerToMiss keeps the calling test from failing for a miss.
func (o *faultOwners) allowCallerToMiss() {
	o.mu.Lock()
	defer o.mu.Unlock()
	allowMisses(o.callers())
}

func allowMisses(owners []*faultOwner) {
	for _, owner := range owners {
		owner.mayMiss = true
	}
}

func goroutineID() string { return strings.Fields(goroutineHeader())[1] }

// goroutineHeader returns the first line of this goroutine's stack trace, such as "goroutine 7 [running]:".
func goroutineHeader() string {
	trace := make([]byte, 128)
	header, _, _ := strings.Cut(string(trace[:runtime.Stack(trace, false)]), "\n")
	return header
}
