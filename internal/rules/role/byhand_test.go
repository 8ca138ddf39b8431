package role

import "testing"

func TestListenersOfARegistrationByHandCountOnceItAnswers(t *testing.T) {
	for name, own := range map[string][]string{"no listener": nil, "one of two": {"PLAINTEXT"}} {
		for _, c := range []struct {
			byHand   bool
			settings map[string]string
			want     int
		}{{false, nil, 1}, {true, nil, 0}, {true, map[string]string{"inter.broker.listener.name": "PLAINTEXT"}, 1}} {
			b := Broker{ID: 1, Version: FeatureRegistration, Listeners: []string{"PLAINTEXT", "OUTSIDE"}, ByHand: c.byHand, Settings: c.settings}
			if got := (Situation{Self: Self{Listeners: own}, Brokers: []Broker{b}}).harms(); len(got) != c.want {
				t.Errorf("%s, by hand %t, settings %v: the harms are %v", name, c.byHand, c.settings, got)
			}
		}
	}
}
