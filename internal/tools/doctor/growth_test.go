package doctor

import (
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// resize creates an internal topic, or adds partitions to it.
func (g tree) resize(topic string, partitions int) {
	g.Topic(topic, slices.Repeat([]ids{{11, 12, 13}}, partitions)...)
	g.config("topics/"+topic, "cleanup.policy", "compact")
}

func (g tree) registerAgain(brokers ...kafka.BrokerID) {
	for _, id := range brokers {
		g.Delete(zkpaths.BrokerPath(id))
		g.Broker(id, string(rune('a'+id-11)))
	}
	g.Controller(11)
}

func TestGrowthOfAnInternalTopic(t *testing.T) {
	const (
		offsets = kafka.OffsetsTopic
		warning = "w internal-topic-grown|" + offsets + "|"
	)
	// Each case starts after the topic has grown from the baseline's 5 partitions to 8.
	for name, c := range map[string]struct {
		then func(tree, *Options)
		want string
	}{
		"no restart":         {func(tree, *Options) {}, warning + "from 5 to 8 partitions"},
		"one broker is left": {func(g tree, _ *Options) { g.registerAgain(11, 13) }, warning + "restart, broker 12 will look for committed offsets"},
		"a full restart":     {func(g tree, _ *Options) { g.registerAgain(11, 12, 13) }, ""},
		"no baseline":        {func(_ tree, o *Options) { o.Since = nil }, ""},
		"a later baseline":   {func(g tree, o *Options) { o.Since = g.snapshot() }, ""},
		"created since":      {func(_ tree, o *Options) { o.Since = healthy().snapshot() }, ""},
		"a reassignment after the restart": {func(g tree, _ *Options) {
			g.registerAgain(11, 12, 13)
			g.replace(zkpaths.TopicPath(offsets), "[11,12,13]", "[11,13,12]")
		}, ""},
		"another growth after the restart": {func(g tree, _ *Options) {
			g.registerAgain(11, 12, 13)
			g.resize(offsets, 9)
		}, warning + "from 5 to 9 partitions"},
		"only a registered controller is left": {func(g tree, _ *Options) {
			g.Broker(1000, "a")
			g.resize(offsets, 9)
			g.registerAgain(11, 12, 13)
		}, ""},
		"written anew, and the baseline has no zxids": {func(g tree, o *Options) {
			o.Since.Topic(offsets).Stat = zkpaths.Stat{}
			g.Delete(zkpaths.TopicPath(offsets))
			g.resize(offsets, 8)
		}, ""},
		"rebuilt as by recover, with leaders elected after the brokers' start": {func(g tree, _ *Options) {
			g.Delete(zkpaths.TopicPath(offsets))
			g.text(zkpaths.TopicPath(offsets), "")
			g.registerAgain(11, 12, 13)
			g.resize(offsets, 8)
		}, ""},
		"the transaction log": {func(g tree, o *Options) {
			g.resize(kafka.TransactionTopic, 2)
			o.Since = g.snapshot()
			g.resize(kafka.TransactionTopic, 3)
		}, "w internal-topic-grown|__transaction_state|open transactions"},
		"another topic": {func(g tree, o *Options) {
			o.Since = g.snapshot()
			g.resize("pay", 3)
		}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			g := healthy()
			g.resize(offsets, 5)
			o := Options{Since: g.snapshot()}
			g.resize(offsets, 8)
			c.then(g, &o)
			expect(t, mustCheck(t, g.Tree, o), c.want)
		})
	}
}
