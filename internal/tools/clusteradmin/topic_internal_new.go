package clusteradmin

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/zkcontroller/zkcontroller/internal/admin/zkwait"
	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/internal/rules/topicplan"
	"github.com/zkcontroller/zkcontroller/internal/tools/internaltopic"
)

// ProtectNewInternal refuses to create an internal topic unless it is compacted and has the brokers' number of
// partitions. A broker that started before the topic existed uses its own number, and the topic's after a restart.
// Brokers that cannot be asked do not count.
func ProtectNewInternal(ctx context.Context, admin Admin, topic string, like NewTopic) error {
	if !internaltopic.Is(topic) {
		return nil
	}
	existing, _ := findTopics(ctx, admin, []string{topic})
	if len(existing) > 0 && !existing[0].Deleting { // the creation changes nothing, and says so
		return nil
	}
	key := internaltopic.PartitionsKey(topic)
	brokers := admin.brokerSettings(ctx, key, topicplan.PartitionsKey, configkeys.GuardLostDisks)
	ctxtime.Renew(ctx) // a silent broker must not use up the time for the next topic
	wanted, flags := numbersOf(brokers, key), "--set cleanup.policy=compact"
	if len(wanted) == 1 {
		flags = fmt.Sprintf("--partitions %d %s", wanted[0], flags)
	}
	if err := internaltopic.ProtectNew(topic, like.Config); err != nil {
		return fmt.Errorf("%w; the brokers create it on first use, and in advance it needs %s", err, flags)
	}
	count := partitionsOf(admin, like, brokers)
	for _, n := range wanted {
		if n != count {
			harm := fmt.Sprintf("unless its partitions match the brokers' %s=%d, they would look for offsets or transactions in the wrong ones", key, n)
			return internaltopic.Protect(topic, harm)
		}
	}
	return nil
}

// brokerSettings has some of the settings of one broker.
type brokerSettings = map[string]brokermeta.Setting

// partitionsOf returns the number of partitions that t would get, or 0 if that is unknown.
func partitionsOf(admin Admin, t NewTopic, brokers []brokerSettings) int {
	a, _ := admin.(ByZnode)
	switch defaults := numbersOf(brokers, topicplan.PartitionsKey); {
	case t.Assignment != nil:
		return len(t.Assignment)
	case t.Partitions != -1:
		return t.Partitions
	case a.Defaults != nil && a.Defaults.Partitions != 0:
		return a.Defaults.Partitions
	case len(defaults) == 1:
		return defaults[0]
	}
	return 0
}

// numbersOf returns the distinct values of a key. It leaves out a dedicated controller, which answers like a broker
// and reports Kafka's default. Only its guard against lost disks tells it from a broker.
func numbersOf(brokers []brokerSettings, key string) (numbers []int) {
	for _, settings := range brokers {
		_, dedicated := settings[configkeys.GuardLostDisks]
		if n, err := strconv.Atoi(strings.TrimSpace(settings[key].Value)); err == nil && !dedicated {
			numbers = append(numbers, n)
		}
	}
	slices.Sort(numbers)
	return slices.Compact(numbers)
}

func (a ByZnode) brokerSettings(ctx context.Context, _ ...string) []brokerSettings {
	c, err := zkmeta.ReadWithoutTopics(ctx, a.Store)
	if err != nil || a.Silence.recent() {
		return nil
	}
	answers := a.ask(ctx, c, running(c), brokermeta.Settings)
	a.Silence.note(answers)
	return slicesx.Map(answers.Brokers, func(b brokermeta.Broker) brokerSettings { return b.Settings.Value })
}

func (a ByRequest) brokerSettings(ctx context.Context, keys ...string) []brokerSettings {
	// Under the shared limit, an unanswered question would keep the change from being sent.
	a.Client.Unanswered = new(zkwait.Limit)
	defer a.Client.Unanswered.Close()
	ctx, cancel := context.WithTimeout(ctx, pingLimit(a.Timeout))
	defer cancel()
	brokers, _ := a.Brokers(ctx) // the change reports that itself
	all := make([]brokerSettings, len(brokers))
	var asking sync.WaitGroup
	for i, b := range brokers {
		all[i] = brokerSettings{}
		note := func(_ entity, c configEntry) bool {
			if c.Value != nil {
				all[i][c.Name] = brokermeta.Setting{Value: *c.Value}
			}
			return false
		}
		asking.Go(func() { _, _ = describeConfigs(ctx, a.Client.Broker(int(b.ID)), []entity{{broker: b.ID}}, keys, note) })
	}
	asking.Wait()
	return all
}
