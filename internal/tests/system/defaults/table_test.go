package defaults

import (
	"fmt"
	"strings"
	"sync"
	"testing"
)

// A library is a row of the table.
type library struct {
	name string // as in scripts/clients.sh
	// variants are consumers' settings with which the wait is tried too. They choose another protocol, give all
	// consumers one client id, or start at the log's end where the default is its beginning.
	variants []variant
	// staleProducer means that a connected producer does not notice a new topic or a broken connection in time,
	// so the test needs a new one.
	staleProducer bool
	// staleConsumer means that a consumer cannot stay connected through a reset.
	staleConsumer bool
	// readCommitted means that a consumer's default is isolation.level=read_committed.
	readCommitted bool
}

type variant struct{ name, settings string }

// kip848 names the variants that need the consumer group protocol.
const kip848 = "kip-848"

var javaVariants = []variant{
	{"one-id", "client.id=app"},
	{"cooperative", "client.id=app partition.assignment.strategy=org.apache.kafka.clients.consumer.CooperativeStickyAssignor"},
}

var libraries = []library{
	// Java 3.9 has only a preview of KIP-848, which can ignore the committed offset of a partition that it gains.
	{name: "java", variants: javaVariants},
	{name: "java4", variants: append(javaVariants, variant{kip848, "client.id=app group.protocol=consumer"})},
	{name: "confluent", readCommitted: true, variants: []variant{
		{"cooperative", "partition.assignment.strategy=cooperative-sticky"},
		{kip848, "group.protocol=consumer"},
	}},
	{name: "franz-go", variants: []variant{{"latest", "latest"}, {"eager", "latest eager"}, {kip848, "latest consumer"}}},
	{name: "sarama", variants: []variant{{"cooperative", "cooperative"}}},
	// Its Writer answers from metadata that is up to 6 seconds old, and has acks=0.
	{name: "kafka-go", staleProducer: true, variants: []variant{{"latest", "latest"}}},
	// If it asks a former leader for the end of the log, it does so again until its metadata is 5 minutes old.
	{name: "aiokafka", staleConsumer: true},
	{name: "kafkajs", readCommitted: true},
}

// casesAtOnce is for each library, and does not follow -parallel, since the cases mostly wait for heartbeats.
const casesAtOnce = 6

func TestDefaults(t *testing.T) {
	for _, l := range libraries {
		t.Run(l.name, func(t *testing.T) {
			t.Parallel()
			d := startDriver(t, l.name)
			var cases sync.WaitGroup
			defer cases.Wait()
			running := make(chan struct{}, casesAtOnce)
			start := func(name string, run func(*testing.T)) {
				running <- struct{}{}
				cases.Go(func() {
					defer func() { <-running }()
					t.Run(name, func(t *testing.T) { repeat(t, 1, run) })
				})
			}
			for _, v := range append([]variant{{name: "default"}}, l.variants...) {
				if v.settings == "" || v.name == kip848 { // the others would add nothing, and each step waits for a commit
					start(v.name+",committed", func(t *testing.T) { committed(newStage(t, d, v), l) })
				}
				start(v.name+",next-line", func(t *testing.T) { nextLine(newStage(t, d, v), l) })
				for _, c := range groupCases {
					start(v.name+","+c.name, func(t *testing.T) {
						s := newStage(t, d, v)
						c.play(s, s.newProbe("orders"))
					})
				}
			}
		})
	}
}

// A stage is a fixture with the topic "orders", and a library whose consumers have the settings of one variant.
type stage struct {
	*fixture
	driver   *driver
	settings []string
}

func newStage(t *testing.T, d *driver, v variant) stage {
	flags := []string{"--topic", fmt.Sprintf("orders:%d:3", partitions)}
	if v.name == kip848 {
		flags = append(flags, "--set", "group.coordinator.rebalance.protocols=classic,consumer")
	}
	return stage{startFixture(t, flags...), d, strings.Fields(v.settings)}
}

// join starts a consumer of "orders".
func (s stage) join(group string) *client {
	return s.driver.consumer(s.fixture, group, "orders", s.settings...)
}
