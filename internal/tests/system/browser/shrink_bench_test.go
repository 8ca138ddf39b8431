package browser

import (
	"io"
	"net/http"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// BenchmarkLeavingFollower compares how much the heap of two programs grows when a follower leaves 10,000 ISRs. Most
// of that is the timeline, which keeps each change with the offsets for the drawing.
func BenchmarkLeavingFollower(b *testing.B) {
	const bound = 1.1
	if *beside == "" {
		b.Skip("give the binary to compare with in -beside")
	}
	for _, profile := range []string{"2.6", "3.9"} {
		b.Run(profile, func(b *testing.B) {
			var theirs, ours float64
			for b.Loop() {
				theirs += growthByShrinks(b, *beside, profile)
				ours += growthByShrinks(b, program, profile)
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(theirs/float64(b.N)/1e6, "beside-MB")
			b.ReportMetric(ours/float64(b.N)/1e6, "MB")
			b.ReportMetric(ours/theirs, "ratio")
			if ours/theirs > bound {
				b.Errorf("the heap grows %.2f times as much, the bound is %v", ours/theirs, bound)
			}
		})
	}
}

// growthByShrinks returns the bytes that the changes alone leave on the heap, without the records that cause them.
func growthByShrinks(b *testing.B, binary, profile string) float64 {
	const partitions, followed = 15_000, 10_000 // broker 3 leads the others
	const shrinks, heap = `isrshrinks_total\S* (\S+)`, `# HeapAlloc = (\d+)`
	own := program
	program = binary
	defer func() { program = own }()
	dev := startDev(b, "--profile", profile, "--lag-time", "15s", "--topic", "orders:15000:3")
	defer dev.stop()

	client := dev.client(kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
	dev.fault("pause", 3)
	var records []*kgo.Record
	for n := range int32(partitions) {
		records = append(records, &kgo.Record{Partition: n, Value: []byte("order")})
	}
	dev.produce(client, records...)
	client.Close()
	time.Sleep(3 * time.Second) // the other follower copies them
	before := dev.sum("/debug/pprof/heap?gc=1&debug=1", heap)
	if n := dev.sum("/metrics", shrinks); n > 0 {
		b.Fatalf("%v ISRs shrank before the first reading; run this on a quieter machine", n)
	}
	if !eventually(func() bool { time.Sleep(time.Second); return dev.sum("/metrics", shrinks) >= followed }) {
		b.Fatalf("only %v ISRs shrank", dev.sum("/metrics", shrinks))
	}
	time.Sleep(9 * time.Second) // the linger, and the check after it
	return dev.sum("/debug/pprof/heap?gc=1&debug=1", heap) - before
}

// sum adds the numbers that a pattern finds on a page of the admin port. It asks twice, since sync.Pool keeps its
// contents for two collections.
func (s *server) sum(path, pattern string) (total float64) {
	s.t.Helper()
	var page []byte
	for range 2 {
		response, err := http.Get("http://" + s.host + path)
		s.check(err)
		page, err = io.ReadAll(response.Body)
		response.Body.Close()
		s.check(err)
	}
	for _, match := range regexp.MustCompile(`(?m)`+pattern+`$`).FindAllSubmatch(page, -1) {
		if n, err := strconv.ParseFloat(string(match[1]), 64); err == nil { // a line of help is no number
			total += n
		}
	}
	return total
}
