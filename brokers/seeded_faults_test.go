package brokers_test

import (
	"os"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// latency is the time until a request is applied, or from then until its answer arrives. Round values make
// answers arrive at the very time of a check.
func (r *seededRun) latency() time.Duration {
	switch {
	case r.fails(6):
		return r.between(time.Second, 7*time.Second).Truncate(500 * time.Millisecond)
	case r.chance(2):
		return 0
	}
	return r.between(time.Millisecond, 5*time.Millisecond)
}

// fails is true once in n times, for as long as faults are injected.
func (r *seededRun) fails(n int) bool { return r.faulty && r.chance(n) }

// injectFaults leaves some quiet times, since a broker announces differently after one.
func (r *seededRun) injectFaults(d time.Duration) {
	r.faulty = true
	for end := r.zk.Now + d; r.zk.Now < end; {
		r.injectFault()
		longest := seededPick(r, time.Second, 5*time.Second, 5*time.Second, 20*time.Second)
		r.pass(r.between(0, longest))
	}
	r.faulty, r.recovering = false, true
}

func (r *seededRun) injectFault() {
	b := seededPick(r, r.brokers...)
	other := seededPick(r, kafka.Without(seededReplicas, []kafka.BrokerID{b.ID()})...)
	topic := seededPick(r, r.controller.topics...)
	tp := seededPick(r, topic.partitions...)
	only := []string{tp.String()}
	delay := r.between(100*time.Millisecond, 2*r.lag).Milliseconds()

	// A fault that is listed twice is twice as likely.
	name := seededPick(r, "pause", "pause", "pause", "pause one", "pause one", "pause at leader", "slow", "slow at leader",
		"cut", "refuse", "hang", "elect", "elect", "elect", "elect uncleanly", "expire-session", "kill", "crash", "stop", "bounce",
		"fail a replica", "fail a directory", "delete", "configure")
	r.transcript.add("fault", name, b.ID(), other, tp.String())
	switch name {
	case "pause":
		b.faultUntil("resume", brokers.FaultRequest{Op: "pause"})
	case "pause one":
		b.faultUntil("resume", brokers.FaultRequest{Op: "pause", Partitions: only})
	case "pause at leader":
		b.faultUntil("resume", brokers.FaultRequest{Op: "pause", Follower: &other})
	case "slow":
		b.faultUntil("resume", brokers.FaultRequest{Op: "slow", DelayMS: delay, BytesPerSecond: seededPick[int64](r, 0, 500)})
	case "slow at leader":
		b.faultUntil("resume", brokers.FaultRequest{Op: "slow", DelayMS: delay, Follower: &other})
	case "cut":
		b.faultUntil("mend", brokers.FaultRequest{Op: "cut", Peer: &other})
	case "refuse":
		b.faultUntil("accept", brokers.FaultRequest{Op: "refuse"})
	case "hang":
		b.faultUntil("unhang", brokers.FaultRequest{Op: "hang"})
	case "elect":
		r.controller.elect(tp, false)
	case "elect uncleanly":
		r.lostRecords[tp] = true
		r.controller.elect(tp, true)
	case "fail a replica":
		b.faultUntil("stop", brokers.FaultRequest{Op: "fail-log-dir", Partitions: only})
	case "fail a directory":
		b.failDirectory()
	case "delete":
		r.controller.recreate(topic)
	case "configure":
		r.controller.configure(topic)
		for _, b := range r.brokers {
			b.step(brokers.TopicConfigsChanged{Topics: []string{topic.name}})
		}
	default:
		b.fault(brokers.FaultRequest{Op: name})
	}
}

func (b *seededBroker) fault(request brokers.FaultRequest) {
	request.Broker = b.ID()
	b.step(brokers.Fault{Request: request, Reply: func(response brokers.FaultResponse) { b.r.transcript.add("reply", response) }})
}

// faultUntil sets a fault, and later repeats the request with the operation that ends it.
func (b *seededBroker) faultUntil(op string, request brokers.FaultRequest) {
	b.fault(request)
	request.Op = op
	b.r.endFault(b.r.between(time.Second, 3*b.r.lag), func() { b.fault(request) })
}

// endFault schedules something that awaitRecovery waits for.
func (r *seededRun) endFault(d time.Duration, end func()) {
	r.openFaults++
	r.after(d, func() {
		r.openFaults--
		end()
	})
}

// failDirectory destroys a log directory. The broker notices at its next checkpoint, or when it creates a file.
func (b *seededBroker) failDirectory() {
	if len(b.dirs) == 0 || !b.up {
		return
	}
	dir := seededPick(b.r, b.dirs...)
	for _, topic := range b.r.controller.topics {
		for _, tp := range topic.partitions {
			b.r.lostRecords[tp] = true
		}
	}
	b.r.must(os.RemoveAll(dir))
	b.r.must(os.WriteFile(dir, nil, 0o644)) // or the broker would create the directory again
	b.r.endFault(b.r.between(10*time.Second, 40*time.Second), func() { b.fault(brokers.FaultRequest{Op: "kill"}) })
}

// restartLater follows each end of a process. A failed disk is replaced by an empty one, since the old one might
// bring back a replica that has been deleted.
func (b *seededBroker) restartLater() {
	b.r.endFault(b.r.between(0, 12*time.Second), func() {
		if b.up { // after a bounce
			return
		}
		for _, dir := range b.dirs {
			if info, err := os.Stat(dir); err == nil && !info.IsDir() {
				b.r.must(os.Remove(dir))
			}
		}
		b.fault(brokers.FaultRequest{Op: "start"})
	})
}

// awaitRecovery returns when the last fault has ended, and nothing that it has delayed is under way.
func (r *seededRun) awaitRecovery() {
	busy := func(b *seededBroker) bool {
		return b.Snapshot().Phase != "running" || len(b.toZooKeeper.queue)+len(b.toController.queue) > 0
	}
	for range 300 {
		r.pass(time.Second)
		if r.openFaults == 0 && r.controller.settled() && !slices.ContainsFunc(r.brokers, busy) {
			r.pass(2 * r.lag) // the longest delay of the fault slow
			return
		}
	}
	r.abort("the brokers do not recover from the faults")
}
