package brokers_test

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// sendLocal does what a Node does if the leader is in its OS process, as in dev. The request passes no port and is
// not copied, and the leader may prolong a fetch.
func (b *seededBroker) sendLocal(e brokers.Effect) {
	r := b.r
	leader := r.broker(seededLeaderOf(e))
	var sent brokers.FetchRequest
	if fetch, ok := e.(brokers.FetchFrom); ok {
		sent = *fetch.Request
		sent.Rows = slices.Clone(sent.Rows) // the follower uses them again
	}
	r.after(seededHop, func() {
		leader.requests++
		number, replied := leader.requests, false
		var results []brokers.FetchResult
		served, ended := false, func() {}
		request := brokers.SeededLocalRequest(e, b.ID(), func(answer brokers.Event) {
			if replied {
				r.abort("broker %d replies twice to request %d", leader.ID(), number)
			}
			replied = true
			ended()
			leader.replies[number] = func() {
				r.transcript.add("reply", number, served, results)
				r.after(seededHop, func() { b.step(answer) })
			}
		})
		if fetch, ok := request.(brokers.Fetch); ok {
			answered, reply := leader.localFetchArrived(&sent), fetch.Reply
			ended = func() { answered(results, served) }
			fetch.Reply = func(changed []brokers.FetchResult) {
				results, served = changed, true
				reply(changed)
			}
			request = fetch
		}
		leader.step(request)
	})
}

// localFetchArrived shows the rules a fetch as if it had come through the port. Its answer has only the rows that
// have changed. One that is not served has failed as a whole, like a broken connection.
func (b *seededBroker) localFetchArrived(request *brokers.FetchRequest) (answered func(changed []brokers.FetchResult, served bool)) {
	r := b.r
	arrival := r.zk.Now
	withoutFaults := !r.faulty && r.openFaults == 0 // or a fault might hold the fetch back
	notifyRules := b.rules.fetchArrived(request)
	return func(changed []brokers.FetchResult, served bool) {
		results := make([]brokers.FetchResult, len(request.Rows))
		for i, row := range request.Rows {
			results[i].Partition = row.Partition
			if !served {
				results[i].Error = kafka.NetworkException
			} else if n := slices.IndexFunc(changed, func(c brokers.FetchResult) bool { return c.Partition == row.Partition }); n >= 0 {
				results[i] = changed[n]
			}
		}
		notifyRules(results)
		if served {
			r.fetchServed(request, results)
		}

		waited := r.zk.Now - arrival
		hasRecords := slices.ContainsFunc(changed, func(c brokers.FetchResult) bool { return len(c.Records) > 0 })
		r.meet(seededProlongedBeyondLag, withoutFaults && hasRecords && waited > r.lag)
		hasOffsets := slices.ContainsFunc(changed, func(c brokers.FetchResult) bool { return c.Error == kafka.NoError })
		r.meet(seededProlongedForOffsets, withoutFaults && hasOffsets && !hasRecords && waited > request.MaxWait)
		r.meet(seededLocalFetchFails, !served && waited > request.MaxWait)
	}
}
