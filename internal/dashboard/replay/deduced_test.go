package replay

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestInferredDeathDrawsTheBrokerDown(t *testing.T) {
	left := timeline.Event{Source: timeline.FromWatch, Name: "BrokerChange", Time: at(0), Because: "broker 2 left", Brokers: ids{2},
		Writes: []timeline.Write{{Op: "delete", Path: zkpaths.BrokerPath(2)}}}
	r := latest(t, ringOf(changing(left, timeline.CauseReplicaOffline, 1, 1, ids{1, 2}, ids{1})))
	if b := r.Steps[0].Brokers[1]; b.Says != "down" {
		t.Errorf("broker 2 is drawn as %+v", b)
	}
}

func TestInferredUncleanElectionWarnsInAStepOfItsOwn(t *testing.T) {
	elected := timeline.Event{Source: timeline.FromWatch, Time: at(0), Because: "controller 1 took over", Changes: []timeline.Change{{
		Topic: "orders", Unclean: true, From: &timeline.State{Leader: -1, ISR: ids{1}}, To: timeline.State{Leader: 2, Epoch: 1, ISR: ids{2}}}}}
	wantSteps(t, latest(t, ringOf(elected)), "the state znode now has leader 2", "Broker 2 is elected: it is out of sync, so records may be lost")
}
