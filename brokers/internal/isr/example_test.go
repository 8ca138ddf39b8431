package isr_test

import (
	"fmt"

	"github.com/zkcontroller/zkcontroller/brokers/internal/isr"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Broker 1 leads. Broker 3 stalls, leaves the ISR, catches up and joins again.
func Example() {
	v := &isr.View{Rules: isr.RulesOf(kafka.V3_9IV0), Self: 1, NowMs: 1e6, MaxLagMs: 30_000, Peers: &peers{}}
	p := isr.New()
	show := func(step string) {
		if offset, higher := p.MaybeIncrementLeaderHW(v); higher {
			v.HighWatermark = offset
		}
		fmt.Printf("%s: ISR %v, maximal ISR %v, high watermark %d\n", step, p.ISR(), p.MaximalISR(), v.HighWatermark)
	}
	var s control.PartitionState
	s.Replicas, s.ISR = []kafka.BrokerID{1, 2, 3}, []kafka.BrokerID{1, 2, 3}
	p.MakeLeader(v, &s, true)
	two, three := &p.Followers()[0], &p.Followers()[1]

	// Ten records arrive, and only broker 2 fetches them.
	v.LogEndOffset = 10
	v.NowMs += 30_001
	two.UpdateFetchState(v, 10, 0)
	shrink := p.MaybeShrinkISR(v)
	show("shrink proposed")
	p.HandleAlterPartitionUpdate(kafka.LeaderAndISR{ISR: shrink.To, ZKVersion: 1})
	show("shrink stored")

	// Broker 3 catches up. The next ten records wait for it, even before the change is stored.
	three.UpdateFetchState(v, 10, 0)
	expand := p.MaybeExpandISR(v, 3)
	v.LogEndOffset = 20
	two.UpdateFetchState(v, 20, 0)
	show("expansion proposed")
	p.HandleAlterPartitionUpdate(kafka.LeaderAndISR{ISR: expand.To, ZKVersion: 2})
	three.UpdateFetchState(v, 20, 0)
	show("expansion stored")
	// Output:
	// shrink proposed: ISR [1 2 3], maximal ISR [1 2 3], high watermark 0
	// shrink stored: ISR [1 2], maximal ISR [1 2], high watermark 10
	// expansion proposed: ISR [1 2], maximal ISR [1 2 3], high watermark 10
	// expansion stored: ISR [1 2 3], maximal ISR [1 2 3], high watermark 20
}
