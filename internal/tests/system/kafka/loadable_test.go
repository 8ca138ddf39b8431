package kafka

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// loadCases has topic configurations, each with its KEY=VALUE pairs separated by spaces.
type loadCases struct{ loadable, unloadable []string }

func formats(values ...string) (all []string) {
	for _, value := range values {
		all = append(all, "message.format.version="+value)
	}
	return all
}

func TestTopicsThatKafka282CannotLoad(t *testing.T) {
	compareLoadChecks(t, "2.8.2", map[string]string{}, loadCases{
		loadable:   formats("2.8", "2.8-IV1", "2.8.2", "0.8.2.1", "0.9.0", "0.10.2", "0.11.0-IV1"),
		unloadable: formats("3.0-IV1", "3.9", "0.10", "0.9", "0.8.3", "2.04"),
	})
}

func TestTopicsThatKafka391CannotLoad(t *testing.T) {
	compareLoadChecks(t, "3.9.1", map[string]string{"inter.broker.protocol.version": "2.6", "log.message.format.version": "2.6"}, loadCases{
		loadable:   append(formats("3.0-IV1", "3.9"), "local.retention.bytes=100"),
		unloadable: formats("0.10", "0.8.3"),
	})
}

func TestTopicsThatKafka352CannotLoad(t *testing.T) {
	compareLoadChecks(t, "3.5.2", map[string]string{"log.retention.hours": "1"}, loadCases{
		loadable: []string{"local.retention.ms=3600000", "local.retention.ms=-2", "local.retention.bytes=-1", "local.retention.bytes=100 retention.bytes=100"},
		unloadable: []string{"local.retention.ms=3600001", "local.retention.ms=-1", "local.retention.bytes=100", "local.retention.ms=1 retention.ms=-1",
			"message.format.version=3.6"},
	})
}

// An emulated broker loads everything, also if its file was copied from a Kafka broker and has keys without an effect.
func TestEmulatedBrokersLoadEveryTopic(t *testing.T) {
	zk := testenv.ZooKeeper(t).Addr()
	broker := startBroker(t, zk, 1, false, "inter.broker.protocol.version=2.8", "delete.records.purgatory.purge.interval.requests=1")
	testenv.Eventually(t, "the broker is registered", func() bool { s, ok := program.StatusOf(t, zk); return ok && s.Has(1) })
	program.RunController(t, zk, 1000, "--register")
	awaitController(t, []*kafkaBroker{broker.kafkaBroker}, 1000, 2)
	createAll(t, "run", broker.addr, loadCases{loadable: append(formats("3.0-IV1", "0.10"), "local.retention.bytes=100")})
}

// compareLoadChecks creates the topics under the broker's own controller, and then under "run".
func compareLoadChecks(t *testing.T, release string, props map[string]string, cases loadCases) {
	testenv.Require(t, testenv.Kafka)
	zk := testenv.ZooKeeper(t).Addr()
	brokers, _ := startKafkas(t, release, zk, 1, props)
	awaitController(t, brokers, 1, 1)
	createAll(t, "kafka", brokers[0].addr, cases)

	program.RunController(t, zk, 1000, "--take-over", "--register")
	awaitController(t, brokers, 1000, 2)
	createAll(t, "run", brokers[0].addr, cases)
	for i := range cases.loadable {
		topic := fmt.Sprint("run-loadable-", i)
		testenv.Eventually(t, "the broker has loaded "+topic, func() bool {
			ends, err := kadm.NewClient(kafkaClient(t, brokers[0].addr)).ListEndOffsets(t.Context(), topic)
			return err == nil && ends.Error() == nil
		})
	}
	if s, _ := program.StatusOf(t, zk); s.Topics != 2*len(cases.loadable) {
		t.Errorf("%d topics exist, want %d", s.Topics, 2*len(cases.loadable))
	}
}

func createAll(t *testing.T, controller, seed string, cases loadCases) {
	admin := kadm.NewClient(kafkaClient(t, seed))
	create := func(topic, pairs string) (kadm.CreateTopicResponse, error) {
		configs := map[string]*string{}
		for pair := range strings.FieldsSeq(pairs) {
			key, value, _ := strings.Cut(pair, "=")
			configs[key] = &value
		}
		return admin.CreateTopic(patiently(t), 1, 1, configs, topic)
	}
	for i, pairs := range cases.loadable {
		if _, err := create(fmt.Sprint(controller, "-loadable-", i), pairs); err != nil {
			t.Errorf("under %s, %s: %v", controller, pairs, err)
		}
	}
	for i, pairs := range cases.unloadable {
		resp, err := create(fmt.Sprint(controller, "-unloadable-", i), pairs)
		key, _, _ := strings.Cut(pairs, "=")
		if !errors.Is(err, kerr.InvalidConfig) || !strings.Contains(resp.ErrMessage, key) {
			t.Errorf("under %s, %s: got %v, %q", controller, pairs, err, resp.ErrMessage)
		}
		t.Logf("under %s, %s: %s", controller, pairs, resp.ErrMessage)
	}
}
