package doctor

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// A plan for all topics would leave the replica of the deleted topic, so generate would exit with 5.
func TestMovingOffALostBrokerNamesTopicsIfReplicasRemain(t *testing.T) {
	g := healthy()
	g.Broker(14, "c")
	g.lose13()
	g.Set(zkpaths.DeleteTopics+"/log", nil)
	expectText(t, mustCheck(t, g.Tree, Options{}), "generate pay --decommission 13", "!--all-topics --decommission")
}
