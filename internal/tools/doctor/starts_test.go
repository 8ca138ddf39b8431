package doctor

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// After a power failure, ZooKeeper keeps the sessions of the dead brokers for a while. One that
// started empty on the advice of that moment could lead, and erase the others.
func TestNoBrokerIsStartedBeforeItsSessionHasExpired(t *testing.T) {
	g, o := healthy(), Options{}
	answerScenario{brokers: func(a answers) {
		for _, id := range (ids{11, 12, 13}) {
			a.silence(id, brokermeta.ErrUnreachable)
		}
	}}.stage(g, &o)
	expectText(t, mustCheck(t, g.Tree, o), "if the process has died: wait until its ZooKeeper session has expired", "then run doctor again", "!start it")
}

func TestISRsThatOutliveAllBrokersDoNotSeemEdited(t *testing.T) {
	g := healthy()
	g.Controller(1000)
	g.Delete(zkpaths.BrokerPath(12))
	g.Delete(zkpaths.BrokerPath(13))
	g.Topic("both", ids{12, 13})
	g.State("both", 0, -1, 12, 13)
	expectText(t, mustCheck(t, g.Tree, Options{}), "both-0, whose znodes seem edited") // broker 11 is a witness of their failure

	g.Delete(zkpaths.BrokerPath(11))
	expectText(t, mustCheck(t, g.Tree, Options{}), "FIRST check that each still has its partition folders", "!seem edited")
}
