package kfake

import (
	"context"
	"runtime"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/zktest"
)

// BenchmarkGroupProtocols runs the test of BenchmarkWholeTest with both group protocols on both clusters, in an order
// that rotates.
func BenchmarkGroupProtocols(b *testing.B) {
	ours := func(ctx context.Context) ([]string, func() error, error) {
		return startZktest(ctx, zktest.Fixture(), zktest.ConsumerProtocol())
	}
	// franz-go falls back to the classic protocol in silence.
	consumer := []kgo.Opt{kgo.ServerSideBalancer(), kgo.WithHooks(noJoinGroup{b})}
	sides := []struct {
		name    string
		start   starter
		options []kgo.Opt
		millis  []float64
	}{
		{name: "ours-classic", start: ours}, {name: "ours-consumer", start: ours, options: consumer},
		{name: "kfake-classic", start: startKfake}, {name: "kfake-consumer", start: startKfake, options: consumer},
	}
	var ratios []float64
	for round := 0; b.Loop(); round++ {
		for i := range sides {
			side := &sides[(round+i)%len(sides)]
			runtime.GC()
			side.millis = append(side.millis, wholeTest(b, side.start, 100, side.options).Seconds()*1000)
		}
		ratios = append(ratios, sides[1].millis[round]/sides[0].millis[round])
	}
	b.ReportMetric(0, "ns/op")
	for _, side := range sides {
		b.ReportMetric(median(side.millis), side.name+"-ms")
	}
	b.ReportMetric(median(ratios), "consumer/classic")
}

// noJoinGroup fails the benchmark if a client uses the classic protocol.
type noJoinGroup struct{ b *testing.B }

func (h noJoinGroup) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, _ kgo.BrokerE2E) {
	if key == kmsg.JoinGroup.Int16() {
		h.b.Error("the client has sent JoinGroup")
	}
}
