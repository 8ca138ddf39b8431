package doctor

import "testing"

func TestElectionForWhatBrokersLackNeedsEveryBroker(t *testing.T) {
	for want, znodes := range map[string]func(tree){sendAgain: nil, "!" + sendAgain: tree.lose13} {
		g, o := healthy(), Options{}
		answerScenario{znodes: znodes, brokers: func(a answers) {
			a.views(nil)
			a.Broker(12).NoMetadata = true
		}}.stage(g, &o)
		expectText(t, mustCheck(t, g.Tree, o), "broker-without-metadata", want)
	}
}
