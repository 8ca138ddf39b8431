package remedies

import (
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// repeat calls step again and again, until stop is called.
func repeat(step func()) (stop func()) {
	end := make(chan struct{})
	go func() {
		for {
			select {
			case <-end:
				return
			default:
				step()
			}
		}
	}()
	return func() { end <- struct{}{} }
}

// inject is fault for another goroutine than the test's, which owns the story.
func (s scene) inject(broker rune, op string) {
	id := s.id(broker)
	if _, err := s.hosts[id].process.Fault(s.t.Context(), brokers.FaultRequest{Broker: id, Op: op}); err != nil {
		s.t.Error(err)
	}
}

func TestAFollowerThatKeepsLeavingIsNamed(t *testing.T) {
	const lagTime = 10 * time.Second
	for _, version := range []kafka.ProtocolVersion{kafka.V3_9IV0, kafka.V2_4IV1} {
		inBubble(t, version.String(), func(t *testing.T) {
			s := scene{newTrial(t, circumstances{version: version}), "t1", brokerIDs}
			s.hosts[s.id('a')].options.Broker.ReplicaLagTimeMax = lagTime
			s.start(brokerIDs...)
			s.create(s.topic, "ac")
			s.create(kafka.OffsetsTopic, "abd")
			s.settle()
			defer s.keepBusy()()
			stop := repeat(func() {
				s.inject('c', "pause")
				time.Sleep(lagTime * 2)
				s.inject('c', "resume")
				time.Sleep(lagTime)
			})
			time.Sleep(9 * lagTime)
			for range 3 { // the checks fall on different moments of the cycle
				stdout, _, _ := s.call(nil, "doctor", "--confirm", (4 * lagTime).String(), "--zookeeper", zooKeeperAddress)
				if !strings.Contains(stdout, "broker 13 keeps leaving its ISRs") {
					s.t.Errorf("doctor says:\n%s", stdout)
				}
			}
			stop()
			s.says("doctor --fail-on warning --ignore internal-not-compacted", 0, `ok$`)
		})
	}
}

func TestABrokerThatKeepsLosingItsSessionIsNamed(t *testing.T) {
	onScene(t, kafka.V3_9IV0, "ac", func(s scene) {
		defer repeat(func() {
			s.inject('c', "expire-session")
			time.Sleep(10 * time.Second)
		})()
		time.Sleep(time.Minute + 8*time.Second)
		s.says("doctor --confirm 10s", 0, `warning session-flapping broker 13: it keeps losing its ZooKeeper session`)
	})
}
