package setting

import (
	"fmt"
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/kafka"
)

type keys = map[string]string

func TestTheHighestLevelWinsUnderEitherName(t *testing.T) {
	const ofTopic, ofBroker = "max.message.bytes", "message.max.bytes"
	for set := range 1 << 4 {
		var l Levels
		want, wantFrom := "1048588", BuiltIn
		for i, m := range []*keys{&l.File, &l.Cluster, &l.Broker, &l.Topic} {
			if set&(1<<i) == 0 {
				continue
			}
			want, wantFrom = fmt.Sprint(i+1), Level(i+1)
			*m = keys{ofBroker: " " + want, ofTopic: "99"}
			if wantFrom == Topic {
				*m = keys{ofTopic: want + " ", ofBroker: "99"}
			}
		}
		for _, key := range []string{ofTopic, ofBroker} {
			if got, from := InForce(key, l); got != want || from != wantFrom {
				t.Errorf("%s in %+v: %q from %d, want %q from %d", key, l, got, from, want, wantFrom)
			}
		}
	}
}

func TestWhatBrokersIgnore(t *testing.T) {
	on, off := keys{UncleanKey: "true"}, keys{UncleanKey: "false"}
	for name, c := range map[string]struct {
		key  string
		l    Levels
		want string
		from Level
	}{
		"an invalid dynamic value":  {UncleanKey, Levels{Broker: keys{UncleanKey: "no"}, Cluster: on}, "true", Cluster},
		"one out of range":          {"min.insync.replicas", Levels{Cluster: keys{"min.insync.replicas": "0"}}, "1", BuiltIn},
		"not a topic's":             {UncleanKey, Levels{Topic: keys{UncleanKey: "no"}, Cluster: on}, "no", Topic},
		"a key that is not dynamic": {"num.partitions", Levels{Broker: keys{"num.partitions": "5"}, File: keys{"num.partitions": "3"}}, "3", File},
		"dynamic values before 1.1": {UncleanKey, Levels{Broker: on, File: off, Release: kafka.V1_0IV0}, "false", File},
		"but not from then on":      {UncleanKey, Levels{Broker: on, File: off, Release: kafka.V1_1IV0}, "true", Broker},
		"an older default":          {UncleanKey, Levels{Release: kafka.V0_10_2IV0}, "true", BuiltIn},
		"a larger unit":             {"retention.ms", Levels{File: keys{"log.retention.hours": "1", "log.retention.minutes": "2"}}, "120000", File},
		"no limit in a larger unit": {"retention.ms", Levels{File: keys{"log.retention.hours": "-1"}}, "-1", File},
		"a default in hours":        {"retention.ms", Levels{}, "604800000", BuiltIn},
		"a key of topics only":      {"remote.storage.enable", Levels{Cluster: keys{"remote.storage.enable": "true"}}, "false", BuiltIn},
	} {
		if got, from := InForce(c.key, c.l); got != c.want || from != c.from {
			t.Errorf("%s: %q from %d, want %q from %d", name, got, from, c.want, c.from)
		}
	}
}

func TestUncleanForAll(t *testing.T) {
	on, off := keys{UncleanKey: "true"}, keys{UncleanKey: "false"}
	for name, c := range map[string]struct {
		own     Levels
		brokers []Levels
		want    bool
		against []int
	}{
		"all allow it, each in its way":     {Levels{}, []Levels{{File: on}, {Broker: on, File: off}}, true, nil},
		"one does not":                      {Levels{}, []Levels{{File: on}, {Broker: off, File: on}}, false, []int{1}},
		"all override the cluster's true":   {Levels{Cluster: on}, []Levels{{Broker: off, Cluster: on}}, false, []int{0}},
		"all override the cluster's false":  {Levels{Cluster: off}, []Levels{{Broker: on, Cluster: off}}, true, nil},
		"a given true replaces their files": {Levels{File: on}, []Levels{{File: off}}, true, nil},
		"but not their dynamic values":      {Levels{File: on}, []Levels{{Broker: off}}, false, []int{0}},
		"a given false holds":               {Levels{File: off}, []Levels{{Broker: on}}, false, nil},
		"except against the cluster's true": {Levels{File: off, Cluster: on}, []Levels{{Cluster: on}}, true, nil},
		"a value for the controller's id":   {Levels{Broker: on, Cluster: off}, []Levels{{Cluster: off}}, true, nil},
		"no broker":                         {Levels{}, nil, false, nil},
	} {
		if got, against := UncleanForAll(c.own, c.brokers); got != c.want || !slices.Equal(against, c.against) {
			t.Errorf("%s: %v, against %v", name, got, against)
		}
	}
}
