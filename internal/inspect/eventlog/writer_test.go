package eventlog

import (
	"errors"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	logtest "github.com/sirupsen/logrus/hooks/test"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// poorDisk hangs until ready is closed, and holds size bytes.
type poorDisk struct {
	ready chan struct{}
	size  int
	data  []byte
}

func (d *poorDisk) Close() error { return nil }
func (d *poorDisk) Write(p []byte) (int, error) {
	<-d.ready
	n := min(len(p), d.size-len(d.data))
	if d.data = append(d.data, p[:n]...); n < len(p) {
		return n, errors.New("disk full")
	}
	return n, nil
}

func TestWriterSurvivesHangingAndFullDisks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := &poorDisk{ready: make(chan struct{}), size: 100}
		log, logged := logtest.NewNullLogger()
		w := newWriter(disk, false, "r", log)
		put := func(lines ...string) {
			for _, l := range lines {
				w.put(maxBacklog/2, func(emit func([]byte) error) error { return emit([]byte(l)) })
				synctest.Wait()
			}
		}
		put("a", "b", "c", "dropped", "dropped")
		close(disk.ready)
		synctest.Wait()
		disk.size = len(disk.data) + 2
		put("torn", "lost", "lost")
		disk.size = 100
		put("d")
		want := strings.Join([]string{"a", "b", "c", `{"gap":2,"run":"r"}`, "to", `{"gap":3,"run":"r"}`, "d", ""}, "\n")
		if n := len(logged.AllEntries()); string(disk.data) != want || n != 1 {
			t.Errorf("%d errors logged, file:\n%s", n, disk.data)
		}
		disk.ready = make(chan struct{})
		put("hangs")
		w.Close(time.Second)
		close(disk.ready)
	})
}

func TestControllerDoesNotWaitForTheDisk(t *testing.T) {
	t.Run("full disk", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			disk := &poorDisk{ready: make(chan struct{})}
			log, logged := logtest.NewNullLogger()
			w := newWriter(disk, false, "r", log)
			defer w.Close(time.Minute)
			o := controller.Options{ID: 1000, Version: kafka.V3_9IV0, Now: time.Now}
			quiet, _ := logtest.NewNullLogger()
			c := controller.New(o, sim.NewStore(sim.NewZooKeeper(), func(zkpaths.Notice) {}), nowhere{}, nowhere{}, nowhere{}, quiet)
			w.SetHeader(NewHeader("r", o))
			Capture(c, "r", PlainRows, w.PutEvent)
			idle := events.Inspect{Look: func() {}}
			start := time.Now()
			for _, ev := range []events.Event{events.Startup{}, idle, idle} { // while the disk hangs
				c.Handle(t.Context(), ev)
			}
			close(disk.ready)
			synctest.Wait()
			disk.size = 1 << 20
			c.Handle(t.Context(), idle)
			synctest.Wait()
			want := regexp.MustCompile(`^{"record":2.*\n{"gap":3,.*\n{"seq":4,.*\n$`)
			if n := len(logged.AllEntries()); n != 1 || time.Since(start) != 0 || !want.Match(disk.data) {
				t.Errorf("%d errors logged, %v late, file:\n%s", n, time.Since(start), disk.data)
			}
		})
	})
}
