package nodes

import (
	"math"
	"net"
	"path/filepath"
	"testing"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/node/controllernode"
	"github.com/zkcontroller/zkcontroller/internal/tests/nodetest"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// The drawing names and numbers Kafka's steps by the version that an event carries.
func TestEventsCarryTheAdoptedProtocolVersion(t *testing.T) {
	withRunRig(t, func(r runRig) {
		r.startBroker(1, "2.3", nil)
		var ring *timeline.Ring
		adminPort := func(_ string, s controllernode.AdminSources, _ logrus.FieldLogger) (net.Addr, func(), error) {
			ring = s.Events
			return nil, nil, nil
		}
		o := controllernode.ControllerOptions{Rules: controllernode.Defaults(900, kafka.V3_9IV0), Preflight: true, ZooKeeper: r.store, Network: r.net, Log: r.log,
			Admin: "127.0.0.1:0", Record: filepath.Join(r.TempDir(), "events")}
		c := runningController{Controller: must(controllernode.NewController(r.ctx, o, adminPort))}
		stop := r.background(c.Run)
		r.untilReady(c, 1)
		stop()
		nodetest.Replays(r.T, o.Record)

		want := nodetest.Version(r.T, "2.3").String()
		kept, _ := ring.After(0, math.MaxInt)
		if got := kept[len(kept)-1].Event().Protocol; got != want {
			t.Errorf("the admin port has the version %s, want %s", got, want)
		}
		files := must(timeline.OpenFiles([]string{o.Record}, false))
		defer files.Close()
		read := timeline.Selection{Filter: timeline.Filter{All: true}}
		r.check(files.Read(r.ctx, &read))
		if all := read.Take(); all[len(all)-1].Protocol != want {
			t.Errorf("the event log has the version %s, want %s", all[len(all)-1].Protocol, want)
		}
	})
}
