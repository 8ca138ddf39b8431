package brokers

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/internal/tests/sampling"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// The command rehearse predicts a cluster's responses with sim.Broker, but only Broker is
// checked against recordings of Kafka. These tests tie the one to the other.

// brokerPair is broker 1 in both implementations.
type brokerPair struct {
	emulated  *Broker
	simulated *sim.Broker
}

func newBrokerPair(t *testing.T, release kafka.ProtocolVersion) brokerPair {
	b, err := New(Options{ID: 1, Version: release, Release: release, Endpoints: []kafka.Endpoint{{Listener: "PLAINTEXT"}}}, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	w, err := sim.NewWorld(1, controller.Options{Version: release})
	if err != nil {
		t.Fatal(err)
	}
	if err := w.Start(1, nil); err != nil {
		t.Fatal(err)
	}
	p := brokerPair{b, w.Brokers[1]}
	b.Step(time.Unix(1e9, 0), Start{})
	p.register()
	return p
}

// register gives both brokers the next broker epoch.
func (p brokerPair) register() {
	p.simulated.Epoch += 10
	p.emulated.Step(p.emulated.now, registered{run: p.emulated.run, epoch: p.simulated.Epoch})
}

func (p brokerPair) restart() {
	p.emulated.Step(p.emulated.now, Fault{Request: FaultRequest{Op: "bounce"}})
	p.simulated.Restart()
	p.register()
}

func (p brokerPair) send(r control.Request) (emulated, simulated control.Response) {
	p.emulated.Step(p.emulated.now, Control{Request: r, Reply: func(resp control.Response) { emulated = resp }})
	return emulated, p.simulated.Receive(r)
}

// requestSource draws control requests whose epochs are often stale, equal or ahead.
type requestSource struct {
	*rand.Rand
	topicIDs        []kafka.TopicID // to choose from
	brokerEpoch     int64
	controllerEpoch int32
	progress        int32 // leader epochs and znode versions are drawn from around it
}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func (s *requestSource) next() control.Request {
	s.controllerEpoch += pick[int32](s.Rand, 0, 0, 0, 1)
	s.progress += pick[int32](s.Rand, 0, 1)
	h := control.Header{
		ControllerID:    2,
		ControllerEpoch: s.controllerEpoch - pick[int32](s.Rand, 0, 0, 0, 0, 1),
		BrokerEpoch:     pick(s.Rand, s.brokerEpoch, s.brokerEpoch, s.brokerEpoch, s.brokerEpoch-1, s.brokerEpoch+1, kafka.NoBrokerEpoch),
	}
	switch s.IntN(4) {
	case 0:
		m := &control.Metadata{Partitions: s.states()}
		for _, id := range s.brokers() {
			m.LiveBrokers = append(m.LiveBrokers, kafka.Broker{ID: id})
		}
		return &control.UpdateMetadataRequest{Header: h, Metadata: m}
	case 1:
		r := &control.StopReplicaRequest{Header: h}
		for _, p := range s.states() {
			epoch := pick(s.Rand, p.LeaderEpoch, p.LeaderEpoch-2, kafka.NoEpoch, kafka.EpochDuringDelete)
			r.Partitions = append(r.Partitions, control.StopPartition{TopicPartition: p.TopicPartition, LeaderEpoch: epoch, Delete: s.IntN(2) == 0})
		}
		return r
	}
	return &control.LeaderAndISRRequest{Header: h, Partitions: s.states()}
}

// brokers returns brokers 1 to 3, or two of them.
func (s *requestSource) brokers() []kafka.BrokerID {
	return kafka.Without([]kafka.BrokerID{1, 2, 3}, []kafka.BrokerID{kafka.BrokerID(s.IntN(6))})
}

// states returns states for some of three partitions.
func (s *requestSource) states() (states []*control.PartitionState) {
	for n := range int32(3) {
		if s.IntN(3) == 0 {
			continue
		}
		p := &control.PartitionState{TopicPartition: kafka.TopicPartition{Topic: "t", Partition: n}, TopicID: pick(s.Rand, s.topicIDs...), IsNew: s.IntN(4) == 0}
		p.Replicas = s.brokers()
		p.LeaderAndISR = kafka.LeaderAndISR{
			Leader:      pick(s.Rand, p.Replicas[0], p.Replicas[1], p.Replicas[1], kafka.NoLeader),
			LeaderEpoch: s.progress + s.Int32N(3),
			ZKVersion:   s.progress + s.Int32N(3),
			ISR:         p.Replicas,
		}
		states = append(states, p)
	}
	return states
}

// describe prints the parts of requests that decide the responses.
func describe(requests []control.Request) string {
	var out strings.Builder
	for _, r := range requests {
		switch r := r.(type) {
		case nil:
			fmt.Fprintln(&out, "restart")
		case *control.UpdateMetadataRequest:
			fmt.Fprintf(&out, "UpdateMetadata %+v %v\n", r.Header, r.LiveBrokers)
		case *control.StopReplicaRequest:
			fmt.Fprintf(&out, "StopReplica %+v\n", r.Header)
			for _, p := range r.Partitions {
				fmt.Fprintf(&out, "\t%s leader epoch %d delete %t\n", p.TopicPartition, p.LeaderEpoch, p.Delete)
			}
		case *control.LeaderAndISRRequest:
			fmt.Fprintf(&out, "LeaderAndIsr %+v\n", r.Header)
			for _, p := range r.Partitions {
				fmt.Fprintf(&out, "\t%s id %s %+v replicas %v\n", p.TopicPartition, p.TopicID, p.LeaderAndISR, p.Replicas)
			}
		}
	}
	return out.String()
}

// releasesWithOwnRefusals lie on both sides of each change in what a broker refuses. The versions 2.5 and 3.4 are
// left to the next tests, since Kafka changed within them.
var releasesWithOwnRefusals = []kafka.ProtocolVersion{kafka.V2_1IV0, kafka.V2_2IV0, kafka.V2_4IV1,
	kafka.V2_6IV0, kafka.V2_8IV1, kafka.V3_2IV0, kafka.V3_3IV0, {Major: 3, Minor: 5}, kafka.V3_9IV0}

func TestSimRespondsLikeBroker(t *testing.T) {
	seen := map[kafka.ErrorCode]bool{}
	for seed := range sampling.Seeds(5000) {
		s := &requestSource{Rand: rand.New(rand.NewPCG(seed, 0)), controllerEpoch: 1, progress: 2}
		s.topicIDs = pick(s.Rand, []kafka.TopicID{{}}, []kafka.TopicID{{1}}, []kafka.TopicID{{}, {1}, {1}, {2}})
		release := pick(s.Rand, releasesWithOwnRefusals...)
		if release.Less(kafka.V2_8IV0) {
			s.topicIDs = []kafka.TopicID{{}} // their requests have no such field
		}
		pair := newBrokerPair(t, release)
		var sent []control.Request // nil is a restart
		for range 25 {
			switch n := s.IntN(20); {
			case n == 0:
				pair.register()
			case n == 1 && len(s.topicIDs) == 1: // only Broker remembers topic ids across a restart
				pair.restart()
				sent = append(sent, nil)
			}
			s.brokerEpoch = pair.simulated.Epoch
			r := s.next()
			sent = append(sent, r)
			want, got := pair.send(r)
			if got.Kind != want.Kind || got.Error != want.Error || !maps.Equal(got.Errors, want.Errors) {
				t.Fatalf("seed %d, release %s: sim responds %s %v, Broker %s %v, after\n%s", seed, release, got.Error, got.Errors, want.Error, want.Errors, describe(sent))
			}
			seen[want.Error] = true
			for _, code := range want.Errors {
				seen[code] = true
			}
		}
	}
	for _, code := range []kafka.ErrorCode{kafka.NoError, kafka.StaleBrokerEpoch, kafka.StaleControllerEpoch,
		kafka.FencedLeaderEpoch, kafka.InconsistentTopicID, kafka.UnknownTopicOrPartition} {
		if !seen[code] {
			t.Errorf("no request was answered with %s", code)
		}
	}
}

// For the version 2.5, Broker is Kafka 2.5.1, and sim.Broker the stricter 2.5.0.
func TestOnlySimRefusesAHigherBrokerEpochIn25(t *testing.T) {
	pair := newBrokerPair(t, kafka.ProtocolVersion{Major: 2, Minor: 5})
	header := control.Header{ControllerEpoch: 1, BrokerEpoch: pair.simulated.Epoch + 1}
	emulated, simulated := pair.send(&control.StopReplicaRequest{Header: header})
	if emulated.Error != kafka.NoError || simulated.Error != kafka.UnknownServerError {
		t.Errorf("Broker responds %s, and sim %s", emulated.Error, simulated.Error)
	}
}

// In each of these cases Broker responds as Kafka does. sim.Broker has no disk, and does not expect
// malformed requests. For the version 3.4, Broker is Kafka 3.4.1, and sim.Broker the stricter 3.4.0.
func TestWhereSimDiffersFromBroker(t *testing.T) {
	t0, t1 := kafka.TopicPartition{Topic: "t"}, kafka.TopicPartition{Topic: "t", Partition: 1}
	header := control.Header{ControllerEpoch: 1, BrokerEpoch: kafka.NoBrokerEpoch}
	lead := func(id byte, leaderEpoch int32, tps ...kafka.TopicPartition) *control.LeaderAndISRRequest {
		r := &control.LeaderAndISRRequest{Header: header}
		for _, tp := range tps {
			s := &control.PartitionState{TopicPartition: tp, TopicID: kafka.TopicID{id}}
			s.Replicas = []kafka.BrokerID{1}
			s.LeaderAndISR = kafka.LeaderAndISR{Leader: 1, LeaderEpoch: leaderEpoch, ISR: s.Replicas}
			r.Partitions = append(r.Partitions, s)
		}
		return r
	}
	failLogDir := func(p brokerPair) {
		p.emulated.Step(p.emulated.now, Fault{Request: FaultRequest{Op: "fail-log-dir"}})
		p.simulated.Offline[t0] = true
	}
	asNew := lead(1, 1, t0)
	asNew.Partitions[0].IsNew = true
	invalid := kafka.TopicPartition{Topic: "a/b"}

	for _, tc := range []struct {
		name                string
		release             kafka.ProtocolVersion
		prepare             func(brokerPair) // after the broker has become the leader of t0 at epoch 0
		request             control.Request
		partition           kafka.TopicPartition
		emulated, simulated kafka.ErrorCode
	}{
		{"another topic id after a restart", kafka.V3_9IV0, brokerPair.restart, lead(2, 1, t0), t0, kafka.InconsistentTopicID, kafka.NoError},
		{"an offline replica is sent as new", kafka.V3_9IV0, failLogDir, asNew, t0, kafka.KafkaStorageError, kafka.NoError},
		{"a log is missing after a directory failed", kafka.V3_9IV0, failLogDir, lead(1, 1, t1), t1, kafka.KafkaStorageError, kafka.NoError},
		{"a partition is listed twice", kafka.V3_9IV0, nil, lead(1, 1, t0, t0), t0, kafka.UnknownServerError, kafka.StaleControllerEpoch},
		{"an invalid topic name", kafka.V3_9IV0, nil, lead(1, 1, invalid), invalid, kafka.UnknownServerError, kafka.NoError},
		{"a new partition has no leader epoch", kafka.V3_9IV0, nil, lead(1, kafka.NoEpoch, t1), t1, kafka.NotLeaderOrFollower, kafka.NoError},
		{"StopReplica with an equal leader epoch in 3.4", kafka.V3_4IV0, nil,
			&control.StopReplicaRequest{Header: header, Partitions: []control.StopPartition{{TopicPartition: t0}}}, t0, kafka.NoError, kafka.FencedLeaderEpoch},
	} {
		t.Run(tc.name, func(t *testing.T) {
			pair := newBrokerPair(t, tc.release)
			pair.send(lead(1, 0, t0))
			if tc.prepare != nil {
				tc.prepare(pair)
			}
			emulated, simulated := pair.send(tc.request)
			if got := emulated.Errors[tc.partition]; got != tc.emulated {
				t.Errorf("Broker responds %s, want %s", got, tc.emulated)
			}
			if got := simulated.Errors[tc.partition]; got != tc.simulated {
				t.Errorf("sim responds %s, want %s", got, tc.simulated)
			}
		})
	}
}
