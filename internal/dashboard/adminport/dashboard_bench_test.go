package adminport

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

const (
	eventRate       = 1000 // a second
	busyPartitions  = 300
	boundOnLoopTime = 2 // percent
)

// busyCluster is a cluster whose controller can be kept busy.
type busyCluster struct {
	*adminCluster
	b       *testing.B
	session *zkstore.Session
	client  *http.Client
	turn    int32
}

func startBusy(b *testing.B) *busyCluster {
	c := &busyCluster{adminCluster: startWithAdminPort(b, Serve, cluster.Topic{Name: "orders", Partitions: busyPartitions, Replication: 3}), b: b,
		client: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 20}}}
	var err error
	c.session, err = zkstore.Dial(b.Context(), zkstore.Options{Servers: []string{"127.0.0.1:2181"}, Dialer: c.z.Dial}, func(zkpaths.Notice) {})
	must(b, err)
	b.Cleanup(func() { c.client.CloseIdleConnections(); _ = c.session.Close(context.Background()) })
	return c
}

// loopTime is what the event loop did in some time.
type loopTime struct {
	events        float64
	busy, elapsed time.Duration
}

func (l loopTime) microsPerEvent() float64 { return l.busy.Seconds() * 1e6 / l.events }

func (c *busyCluster) soFar() (events float64, busy time.Duration) {
	for _, e := range c.sources.Controller.Events().Events {
		events, busy = events+float64(e.Count), busy+e.Total
	}
	return events, busy
}

// drive announces ISR changes, so many that the loop handles eventRate events a second, and adds its time to sum.
func (c *busyCluster) drive(d time.Duration, sum *loopTime) {
	events, busy := c.soFar()
	began := time.Now()
	for tick := time.Tick(500 * time.Microsecond); time.Since(began) < d; <-tick {
		if now, _ := c.soFar(); now-events >= time.Since(began).Seconds()*eventRate {
			continue
		}
		c.turn++
		tp := kafka.TopicPartition{Topic: "orders", Partition: c.turn % busyPartitions}
		_, err := c.session.Write(c.b.Context(), zkpaths.Unfenced, []zkpaths.Write{
			{Op: zkpaths.Set, Path: zkpaths.PartitionStatePath(tp), Data: []byte(c.z.Data(zkpaths.PartitionStatePath(tp))), Version: zkpaths.AnyVersion},
			{Op: zkpaths.CreateSequential, Path: zkpaths.ISRNotificationPath("isr_change_"), Data: zkpaths.EncodeISRNotification([]kafka.TopicPartition{tp})}})
		must(c.b, err)
	}
	eventsNow, busyNow := c.soFar()
	sum.events, sum.busy, sum.elapsed = sum.events+eventsNow-events, sum.busy+busyNow-busy, sum.elapsed+time.Since(began)
}

// get returns nil when ctx has ended.
func (c *busyCluster) get(ctx context.Context, path string, headers ...string) io.ReadCloser {
	r, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+c.Admin()+path, nil)
	for _, name := range headers {
		r.Header.Set(name, "1")
	}
	resp, err := c.client.Do(r)
	if err != nil {
		if ctx.Err() == nil {
			c.b.Error(err)
		}
		return nil
	}
	if resp.StatusCode != http.StatusOK {
		c.b.Errorf("%s: %s", path, resp.Status)
	}
	return resp.Body
}

// keepOpen does what live.js does: it fetches the page whenever the stream tells of a change, and then rests.
func (c *busyCluster) keepOpen(ctx context.Context, running *sync.WaitGroup, loads *atomic.Int64) {
	stream, stale := c.get(ctx, "/api/v1/stream?events=false"), make(chan struct{}, 1)
	if stream == nil {
		return
	}
	running.Go(func() {
		defer close(stale)
		defer stream.Close()
		for lines := bufio.NewScanner(stream); lines.Scan(); {
			if lines.Text() == "event: state" && len(stale) == 0 {
				stale <- struct{}{}
			}
		}
	})
	running.Go(func() {
		for range stale {
			began := time.Now()
			if page := c.get(ctx, "/", "X-Dashboard-Refresh"); page != nil {
				_, _ = io.Copy(io.Discard, page)
				page.Close()
				loads.Add(1)
				<-time.After(min(time.Since(began), time.Second))
			}
		}
	})
}

// reportCost fails if the loop is busy for 2 % more of the time with an audience than without.
func reportCost(b *testing.B, without, with loopTime) {
	share := (with.microsPerEvent() - without.microsPerEvent()) * eventRate / 1e6 * 100
	rate := with.events / with.elapsed.Seconds()
	b.ReportMetric(without.microsPerEvent(), "µs/event-alone")
	b.ReportMetric(with.microsPerEvent(), "µs/event-watched")
	b.ReportMetric(share, "%-of-loop")
	b.ReportMetric(rate, "events/s")
	if share >= boundOnLoopTime || rate < 0.95*eventRate {
		b.Errorf("the audience costs %.1f %% of the loop's time (%.0f µs an event, %.0f alone) at %.0f events a second; the bound is %d %% at %d",
			share, with.microsPerEvent(), without.microsPerEvent(), rate, boundOnLoopTime, eventRate)
	}
}

// BenchmarkTenOpenPages takes turns between a cluster that nobody has ever looked at and one with ten pages.
// The pages' clients run in this process, so they too compete with the loop.
func BenchmarkTenOpenPages(b *testing.B) {
	var without, with loopTime
	var loads atomic.Int64
	for b.Loop() {
		c := startBusy(b)
		c.drive(time.Second, &loopTime{})
		c.drive(5*time.Second, &without)
		ctx, closePages := context.WithCancel(b.Context())
		var running sync.WaitGroup
		for range 10 {
			c.keepOpen(ctx, &running, &loads)
		}
		c.drive(5*time.Second, &with)
		closePages()
		running.Wait()
		must(b, c.Close())
	}
	b.ReportMetric(float64(loads.Load())/with.elapsed.Seconds(), "pages/s")
	reportCost(b, without, with)
}

// A reader that stops reading must not slow the controller.
func BenchmarkStalledReader(b *testing.B) {
	var without, with loopTime
	for b.Loop() {
		c := startBusy(b)
		c.drive(time.Second, &loopTime{})
		c.drive(10*time.Second, &without)
		ctx, cancel := context.WithTimeout(b.Context(), 2*time.Minute)
		stream := c.get(ctx, "/api/v1/stream")
		if stream == nil {
			b.FailNow()
		}
		c.drive(time.Minute, &with)
		lines := bufio.NewScanner(stream)
		for lines.Scan() && lines.Text() != "event: missed" {
		}
		if lines.Text() != "event: missed" {
			b.Errorf("the reader is not told that it missed events: %v", lines.Err())
		}
		cancel()
		must(b, c.Close())
	}
	reportCost(b, without, with)
}

// BenchmarkFullTimeline serves the pages that read the ring when that is full. The bound is that of the first paint.
func BenchmarkFullTimeline(b *testing.B) {
	c := startBusy(b)
	fillRing(c.sources.Events)
	for _, path := range []string{"/", "/timeline", "/timeline?topic=orders", "/timeline?partition=orders-7", "/timeline?topic=none",
		"/timeline?broker=9", "/timeline?kind=error", "/partition/orders-7"} {
		b.Run(strings.ReplaceAll(path, "/", "_"), func(b *testing.B) {
			var times []time.Duration
			for b.Loop() {
				began := time.Now()
				if page := c.get(b.Context(), path); page != nil {
					_, _ = io.Copy(io.Discard, page)
					page.Close()
				}
				times = append(times, time.Since(began))
			}
			slices.Sort(times)
			median := times[len(times)/2]
			if b.ReportMetric(median.Seconds()*1000, "ms-median"); median > 100*time.Millisecond {
				b.Errorf("%v, the bound is 100 ms", median)
			}
		})
	}
}

// fillRing adds ISR changes and, as every eleventh event, elections, until the ring drops events.
func fillRing(ring *timeline.Ring) {
	all, began := []kafka.BrokerID{1, 2, 3}, time.Now().Add(-time.Hour)
	for n, dropped := int32(0), uint64(0); dropped == 0; _, dropped = ring.Extent() {
		n++
		from, to := timeline.State{Leader: 1, ISR: all}, timeline.State{Leader: 1, ISR: all[:2]}
		if n/busyPartitions%2 == 1 {
			from, to = to, from
		}
		e := timeline.Event{Source: timeline.FromAdmin, Name: timeline.ISRChangeEvent, Time: began.Add(time.Duration(n) * 30 * time.Millisecond),
			Because: fmt.Sprint("a follower is ", n, " records behind"), Brokers: all[:1]}
		change := timeline.Change{Topic: "orders", Partition: n % busyPartitions, Replicas: all, From: &from, To: to, Cause: timeline.ByLeader}
		if n%11 == 0 {
			e.Name, change.Cause, change.To.Leader = "ReplicaLeaderElection", "preferred", 2
		}
		e.Changes = []timeline.Change{change}
		ring.Add(e)
	}
}
