package brokers

import (
	"context"
	"errors"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/internal/tests/sampling"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestLiveBrokersInAnyOrder(t *testing.T) {
	live := []kafka.Broker{{ID: 3}, {ID: 1, Rack: "earlier"}, {ID: 2}, {ID: 1, Rack: "later"}}
	c := newMetadataCache(nil)
	c.update(&control.UpdateMetadataRequest{Metadata: &control.Metadata{LiveBrokers: live}})
	if want := []kafka.Broker{{ID: 1, Rack: "later"}, {ID: 2}, {ID: 3}}; !reflect.DeepEqual(c.Brokers(), want) {
		t.Errorf("brokers %v, want %v", c.Brokers(), want)
	}
	if !c.Alive(3) || c.Alive(4) || live[0].ID != 3 {
		t.Errorf("3 is alive: %t, 4: %t; the request has %v", c.Alive(3), c.Alive(4), live)
	}
}

// A cache that shares topics must hold what it would hold alone, whatever its neighbour was told.
func TestSharedTopicsAreTheOwn(t *testing.T) {
	random, board := rand.New(rand.NewPCG(sampling.Seed(1), 2)), NewBoard(nil)
	neighbour, sharing, alone := newMetadataCache(board), newMetadataCache(board), newMetadataCache(nil)
	for i := range 5000 {
		r := &control.UpdateMetadataRequest{Metadata: &control.Metadata{}}
		id := kafka.TopicID{byte(random.IntN(8) / 7)}
		for range 1 + random.IntN(3) {
			p := &control.PartitionState{TopicPartition: kafka.TopicPartition{Topic: "t", Partition: random.Int32N(3)}, TopicID: id}
			p.Leader = []kafka.BrokerID{1, 1, 2, kafka.LeaderDuringDelete}[random.IntN(4)]
			r.Partitions = append(r.Partitions, p)
		}
		if random.IntN(2) == 0 {
			neighbour.update(r)
		}
		sharing.update(r)
		alone.update(r)
		if !reflect.DeepEqual(sharing.topics, alone.topics) || !reflect.DeepEqual(sharing.names, alone.names) {
			t.Fatalf("the caches differ after request %d", i)
		}
	}
}

// A broker reads exactly those registrations that its process does not hold.
func TestAddressesOfNeighbours(t *testing.T) {
	zk, board := sim.NewZooKeeper(), NewBoard(nil)
	reads := 0
	start := func(id kafka.BrokerID, port int32, board *Board) (*sim.Store, error) {
		store := sim.NewStore(zk, func(zkpaths.Notice) {})
		reads, store.Before = 0, func(s sim.Step) {
			if s.Op == "get" {
				reads++
			}
		}
		b, err := New(Options{ID: id, Version: kafka.V2_6IV0, Endpoints: []kafka.Endpoint{{Listener: "PLAINTEXT", Host: "h", Port: port}}}, board, nil)
		if err != nil {
			t.Fatal(err)
		}
		_, err = World{Store: store, Now: time.Now}.register(t.Context(), Register{First: true, with: b.registrar})
		return store, err
	}
	var taken *EndpointTakenError
	first, _ := start(1, 1, board)
	if _, err := start(2, 1, board); !errors.As(err, &taken) || reads != 0 {
		t.Errorf("a neighbour's address: %v after %d reads", err, reads)
	}
	zk.EndSession(first.Session())
	first.Reconnect()
	if _, err := start(1, 7, nil); err != nil {
		t.Fatal(err)
	}
	if _, err := start(2, 7, board); !errors.As(err, &taken) {
		t.Errorf("the address of another process, which took the id of a neighbour: %v", err)
	}
	var conflict *ConflictError
	if _, err := start(1, 1, board); !errors.As(err, &conflict) {
		t.Fatal(err)
	}
	if _, err := start(2, 7, board); !errors.As(err, &taken) {
		t.Errorf("the same after the neighbour has failed to register: %v", err)
	}
}

// marking is a LeaderClient that can also write markers.
type marking struct {
	LeaderClient
	TransactionClient
}

func (marking) WriteTxnMarkers(context.Context, kafka.Broker, []TxnMarker) ([][]kafka.ErrorCode, error) {
	return [][]kafka.ErrorCode{{kafka.NoError}}, nil
}

func TestWorldWithoutTransactions(t *testing.T) {
	call := &peerCall{peer: 2, to: sim.Registration(2).Broker}
	ev := World{Leaders: marking{}}.Perform(t.Context(), call)
	if a, ok := ev.(peerAnswer); !ok || len(a.marked) != 1 {
		t.Errorf("with Leaders that can write markers: %+v", ev)
	}
	ev = World{}.Perform(t.Context(), call)
	if b, ok := ev.(broken); !ok || !strings.Contains(b.err.Error(), "World.Transactions") {
		t.Errorf("without a client: %+v", ev)
	}
	ev = World{}.Perform(t.Context(), &peerCall{peer: 2, to: call.to, verify: kmsg.NewPtrAddPartitionsToTxnRequest()})
	if a, ok := ev.(peerAnswer); !ok || a.err == nil {
		t.Errorf("a client's produce must fail alone: %+v", ev)
	}
	ev = World{}.Perform(t.Context(), &peerCall{peer: 2})
	if a, ok := ev.(peerAnswer); !ok || !errors.Is(a.err, errNoAddress) {
		t.Errorf("a broker that is down may return: %+v", ev)
	}
}
