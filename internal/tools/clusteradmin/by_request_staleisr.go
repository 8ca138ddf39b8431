package clusteradmin

import (
	"context"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// StaleISRs reports whether the ISRs that admin reads are known to lag. Before protocol version 2.7-IV2
// a leader writes a change to ZooKeeper at once, but it reaches the brokers' metadata only after the
// leader has announced it, which takes from five seconds to a minute.
func StaleISRs(ctx context.Context, admin Reader) bool {
	a, ok := admin.(ByRequest)
	if !ok {
		return false
	}
	var asking sync.WaitGroup
	defer asking.Wait()
	ctx, cancel := context.WithTimeout(ctx, a.Timeout/4)
	defer cancel()
	brokers, _ := a.Brokers(ctx) // the command reports that itself
	// One answer is enough, but a broker that is down must not delay it.
	brokers = brokers[:min(len(brokers), 3)]
	type answer struct{ stale, known bool }
	answers := make(chan answer, len(brokers))
	for _, b := range brokers {
		asking.Go(func() {
			stale, known := a.leadersWriteISRs(ctx, b.ID)
			answers <- answer{stale, known}
		})
	}
	for range brokers {
		if got := <-answers; got.known {
			return got.stale
		}
	}
	return false
}

// leadersWriteISRs asks a broker for its protocol version. If ACLs hide that, or the broker is too old to
// describe it, only an old release is proof: a new one offers the same requests under every protocol version.
func (a ByRequest) leadersWriteISRs(ctx context.Context, id kafka.BrokerID) (writes, known bool) {
	const key = "inter.broker.protocol.version"
	node, self := a.Client.Broker(int(id)), entity{broker: id}
	settings, _ := describeConfigs(ctx, node, []entity{self}, []string{key}, func(entity, configEntry) bool { return true })
	if v, err := kafka.ParseProtocolVersion(settings[self][key]); err == nil {
		return v.Less(kafka.V2_7IV2), true
	}
	resp, err := apiVersions(ctx, node)
	old := err == nil && slices.ContainsFunc(resp.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool {
		return k.ApiKey == int16(kmsg.Fetch) && k.MaxVersion < 12 // which came with 2.7
	})
	return old, err == nil
}
