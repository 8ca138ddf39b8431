package servecmd

import (
	"time"

	"github.com/zkcontroller/zkcontroller/assembly"
	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
)

const (
	// fixtureLagTime is Kafka's default before 2.5. A follower leaves the ISR after twice
	// as long at most, which is within the 30 s of a wait.
	fixtureLagTime = 10 * time.Second
	// fixtureShutdownBackoff replaces Kafka's 5 s, which the last replica of a partition would wait twice.
	fixtureShutdownBackoff = 250 * time.Millisecond
)

// fitForTests replaces the defaults under which the obvious test would fail or be slow, unless the user has set their keys.
func (d *dev) fitForTests(p *assembly.BrokerOptions) {
	if !d.config.Given(configkeys.Unkind) {
		cluster.StartWithProducerIDs(p)
	}
	if !d.config.Given("default.replication.factor") {
		cluster.ReplicateAutoTopics(p)
	}
	if !d.config.Given("replica.lag.time.max.ms") && d.config.ReplicaFetchWait < fixtureLagTime {
		p.Broker.ReplicaLagTimeMax = fixtureLagTime
	}
	p.Broker.ControlledShutdown.RetryBackoff = fixtureShutdownBackoff // only "broker" reads that key
}
