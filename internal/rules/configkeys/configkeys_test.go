package configkeys

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestTableIsConsistent(t *testing.T) {
	taken := map[string]bool{}
	for k := range All() {
		for _, name := range k.Variables() {
			if taken[name] {
				t.Errorf("%s sets two keys", name)
			}
			taken[name] = true
		}
		if why := k.Check(k.Default); why != "" && !k.Is(NoDefault) {
			t.Errorf("the default of %s: %s", k.Name, why)
		}
		topic, _ := kafka.TopicConfigFor(k.Topic)
		if k.Topic != "" && (topic.Type != k.Type || !k.Is(NoDefault) && topic.Default != k.Default) {
			t.Errorf("%+v is inherited by %+v", k, topic)
		}
	}
	for name, r := range refusals {
		if k, ok := Find(name); !ok || k.By&r.By != 0 {
			t.Errorf("%s is unknown, or is refused by a part that acts on it", name)
		}
	}
}

func TestSuggestions(t *testing.T) {
	for typed, want := range map[string]string{
		"zookeeper.conect": "zookeeper.connect", "BROKER.ID": "broker.id", "log_retention_hours": "log.retention.hours",
		"retention.ms": "log.retention.ms", "log.level": "zkc.log.level", "KAFKA_BROKER_ID": "broker.id",
		"ZKC_BROKER_RAK": "ZKC_BROKER_RACK", "ZKC_ZOOKEPER": "ZKC_ZOOKEEPER", "ZKC_BROKER_ID": "broker.id",
		"log.dir": "", "my.plug.in": "", "": "",
	} {
		if got := suggest(typed); got != want {
			t.Errorf("%q: %q, want %q", typed, got, want)
		}
	}
}
