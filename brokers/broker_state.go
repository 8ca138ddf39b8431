package brokers

import (
	"time"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// forget clears the state that a process loses when it ends (spec/broker.md §1.7). The logs stay.
func (b *Broker) forget() {
	for _, p := range b.partitions {
		p.gone = true
	}
	b.partitions = map[kafka.TopicPartition]*partition{}
	b.offline, b.fatal = 0, nil
	b.controllerEpoch, b.epoch, b.registered = 0, 0, false
	b.migration.Epoch = kafka.NoBrokerEpoch
	b.registrar = &registrar{opts: b.opts, does: b.does, board: b.board}
	b.attempts, b.registerAt = 0, time.Time{}
	b.waiting, b.writes = nil, nil
	b.deletions, b.staleStarts = deletions{}, false
	b.alter = alterQueue{}
	b.announcing = false
	b.aliveSince = map[kafka.BrokerID]time.Time{}
	b.shutdown = shutdownState{}
	b.faults.forget()
	b.throttles.forget()
	b.cache.clear()
	b.repl = b.newReplication()
	b.releaseLogs()
	b.topics = map[string]*topicState{}
	b.wantConfigs, b.unconfigured, b.early = nil, nil, nil
	b.alarms = alarms{}
	b.suspects, b.woken = nil, nil
	b.fetchers, b.wokenFetchers, b.openFetcher = map[fetcherID]*fetcher{}, nil, map[kafka.BrokerID]*fetcher{}
	b.local = map[*FetchRequest]*delayedFetch{}
	b.dirty, b.checkpointAt, b.retainAt, b.cleanAt = nil, time.Time{}, time.Time{}, time.Time{}
	_ = b.newCoordinator() // New has checked the options
	b.newTransactions()
	b.failPeerRequests()
}
