package testenv

import "testing"

func TestApacheEnsembleLosesAndRegainsItsQuorum(t *testing.T) {
	Require(t, Java)
	e := Ensemble(t)
	old := e.Leader()
	e.Isolate(old)
	next := e.Leader(old)
	Eventually(t, "the isolated server stops serving", func() bool { return e.Mode(old) == "" })
	e.Isolate(next)
	Eventually(t, "no server serves", func() bool { return e.Mode(0)+e.Mode(1)+e.Mode(2) == "" })
	e.Heal()
	e.AwaitAll()
}
