package nodes

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// wantWorking checks the answer that /readyz gives for the controller.
func (r runRig) wantWorking(c runningController, want string) {
	r.Helper()
	synctest.Wait()
	g, _ := vitalsOf(c).Gauges(r.ctx)
	if got := fmt.Sprint(vitalsOf(c).Working(g)); !strings.Contains(got, want) {
		r.Errorf("got %q, want %q", got, want)
	}
}

func TestNotReadyWithoutAWorkingController(t *testing.T) {
	withRunRig(t, func(r runRig) {
		expire := r.ephemeral(zkpaths.Controller, zkpaths.EncodeController(zkpaths.ControllerNode{Broker: 900, KRaftEpoch: -1}))
		w := r.firewall(false)
		c := r.startController(900, w.around)
		r.wantWorking(c, "another session")
		expire()
		r.wantWorking(c, "<nil>") // brokers may be waiting for this
		r.startBroker(1, "3.9", noCandidate)
		r.wantWorking(c, "<nil>")
		standby := r.startController(901)
		r.wantWorking(standby, "<nil>")
		w.shut.Store(true)
		w.cut()
		time.Sleep(probeInterval)
		r.wantWorking(c, "reaches no broker")
		w.shut.Store(false)
		time.Sleep(time.Second)
		r.wantWorking(c, "<nil>")
	})
}

func TestNotReadyWhileWaitingForTheFirstBroker(t *testing.T) {
	withRunRig(t, func(r runRig) {
		r.oldCluster()
		c := r.startController(900)
		r.wantWorking(c, "no active controller")
		r.loggedOnce("waiting for a broker's answer", "--inter-broker-protocol-version")
		waited := vitalsOf(c).Refused()
		r.startBroker(1, "2.6", noCandidate)
		r.wantWorking(c, "<nil>")
		if !waited || vitalsOf(c).Refused() {
			t.Errorf("refused before the broker: %t, and with it: %t", waited, vitalsOf(c).Refused())
		}
	})
}
