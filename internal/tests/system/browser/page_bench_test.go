package browser

import (
	"fmt"
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const cpuSeconds = `^process_cpu_seconds_total (\S+)`

// startBeside starts dev from the binary in -beside, and from our own.
func startBeside(b *testing.B, args ...string) [2]*server {
	if *beside == "" {
		b.Skip("give the binary to compare with in -beside")
	}
	own := program
	program = *beside
	earlier := startDev(b, args...)
	program = own
	return [2]*server{earlier, startDev(b, args...)}
}

// compareCPU reports the CPU time that each program takes for the same work.
func compareCPU(b *testing.B, servers [2]*server, bound float64, work func(i int)) {
	var spent [2]float64
	for b.Loop() {
		for i, s := range servers {
			before := s.sum("/metrics", cpuSeconds)
			work(i)
			spent[i] += s.sum("/metrics", cpuSeconds) - before
		}
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(1e3*spent[0]/float64(b.N), "beside-cpu-ms")
	b.ReportMetric(1e3*spent[1]/float64(b.N), "cpu-ms")
	ratio := spent[1] / spent[0]
	b.ReportMetric(ratio, "ratio")
	if ratio > bound {
		b.Errorf("it takes %.2f times the CPU time, the bound is %v", ratio, bound)
	}
}

// BenchmarkPageAfterMassShrink compares ten faults, each with its first page, after two thirds of 10,000 ISRs have shrunk.
func BenchmarkPageAfterMassShrink(b *testing.B) {
	const partitions, followed = 10_000, 6_666
	servers := startBeside(b, "--lag-time", "3s", "--topic", fmt.Sprint("orders:", partitions, ":3"))
	for _, s := range servers {
		client := s.client(kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
		s.fault("pause", 3)
		var records []*kgo.Record
		for n := range int32(partitions) {
			records = append(records, &kgo.Record{Partition: n, Value: []byte("order")})
		}
		s.produce(client, records...)
		client.Close()
		if !eventually(func() bool {
			time.Sleep(time.Second)
			return s.sum("/metrics", `isrshrinks_total\S* (\S+)`) >= followed
		}) {
			b.Fatal("the ISRs did not shrink")
		}
		s.fetch("/api/v1/cluster")
	}
	time.Sleep(9 * time.Second) // the linger, and the check after it
	compareCPU(b, servers, 1.2, func(i int) {
		for range 5 {
			for _, op := range []string{"pause", "resume"} {
				servers[i].fault(op, 2)
				servers[i].fetch("/")
			}
		}
	})
}

// BenchmarkIdlePage compares half a minute of an open page on the idle cluster of the quick start.
func BenchmarkIdlePage(b *testing.B) {
	servers := startBeside(b, "--topic", "orders:3:2")
	for _, s := range servers {
		open(b, s.host, "/").untilText("button#pause", "Live")
	}
	compareCPU(b, servers, 1, func(int) { time.Sleep(30 * time.Second) })
}

func (s *server) fetch(path string) {
	response, err := http.Get("http://" + s.host + path)
	s.check(err)
	defer response.Body.Close()
	_, err = io.Copy(io.Discard, response.Body)
	s.check(err)
}
