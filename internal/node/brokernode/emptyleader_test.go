package brokernode

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/node/nodenet"
	"github.com/zkcontroller/zkcontroller/internal/tests/nodetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// chroot is a ZooKeeper on which brokers come and go.
type chroot struct {
	*testing.T
	store   zkstore.Options
	session *zkstore.Session
}

func newChroot(t *testing.T) *chroot {
	server := must(zkserver.New(zkserver.Options{}))
	t.Cleanup(func() { server.Close() })
	c := &chroot{T: t, store: zkstore.Options{Servers: []string{"zookeeper:2181"}, SessionTimeout: nodetest.LongSession, Dialer: server.Dial}}
	c.session = must(zkstore.Dial(t.Context(), c.store, nil))
	t.Cleanup(func() { _ = c.session.Close(context.Background()) })
	return c
}

// start runs brokers in memory until they are idle, and stops them. tune may be nil.
func (c *chroot) start(tune func(*BrokersOptions), ids ...kafka.BrokerID) error {
	o := BrokersOptions{ZooKeeper: c.store, Network: nodenet.NewMemory().Network()}
	for _, id := range ids {
		p := LocalBroker(id, fmt.Sprint("b", id), 0, kafka.V3_9IV0)
		p.KeepRecords()
		o.Brokers = append(o.Brokers, p)
	}
	if tune != nil {
		tune(&o)
	}
	b, err := NewBrokers(c.Context(), o, nil)
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(c.Context())
	ended := make(chan error)
	go func() { ended <- b.Run(ctx) }()
	synctest.Wait()
	stop()
	return <-ended
}

func (c *chroot) create(path, data string) {
	c.Helper()
	if err := must(c.session.Transact(c.Context(), []zkpaths.Write{{Op: zkpaths.Create, Path: path, Data: []byte(data)}}))[0].Error(path); err != nil {
		c.Fatal(err)
	}
}

// createState gives t-0 an ISR and no leader.
func (c *chroot) createState(isr string) {
	c.create("/brokers/topics/t/partitions", "")
	c.create("/brokers/topics/t/partitions/0", "")
	c.create("/brokers/topics/t/partitions/0/state", `{"version":1,"controller_epoch":1,"leader":-1,"leader_epoch":1,"isr":[`+isr+`]}`)
}

// The founders of a chroot.

func byIDs(c *chroot) error { return c.start(nil, 1, 2, 3) }

func byConfig(c *chroot) error {
	return c.start(func(o *BrokersOptions) {
		o.Brokers[0].LikeReal = true
		o.ZooKeeper.Batch = 1 // so that no two znodes share a transaction
	}, 1)
}

func byKafka(c *chroot) error {
	for _, path := range append(zkpaths.PersistentPaths(kafka.V3_9IV0), zkpaths.Cluster) {
		c.create(path, "")
	}
	c.create(zkpaths.ClusterID, `{"version":"1","id":"c3VydmV5dGVzdGNsdXN0cg"}`)
	return FoundSandbox(c.Context(), c.session) // which comes too late
}

func byAssembly(c *chroot) error {
	err := FoundSandbox(c.Context(), c.session)
	for _, path := range zkpaths.PersistentPaths(kafka.V3_9IV0) { // as its controller does
		c.create(path, "")
	}
	return err
}

// byDev leaves the znodes in the order of a sandbox, although its brokers may have disks.
func byDev(c *chroot) error {
	c.create(zkmeta.DevMarker, "{}")
	return byAssembly(c)
}

func TestBrokerWithoutDiskInAnISR(t *testing.T) {
	force := func(o *BrokersOptions) { o.Force = true }
	noRecords := func(o *BrokersOptions) { o.Brokers[0].Broker.Logs, o.Brokers[0].Broker.Groups = nil, nil }
	dir := t.TempDir()
	onDisk := func(o *BrokersOptions) { o.Brokers[0].Broker.Logs.Dirs = []string{dir} }
	type ids = []kafka.BrokerID
	for name, test := range map[string]struct {
		found         func(*chroot) error
		replicas, isr string // of t-0; without an ISR it has no state
		start         ids
		tune          func(*BrokersOptions)
		refused       kafka.BrokerID // 0: they start
	}{
		"the last leader":                    {byKafka, "1,2", "2", ids{2}, nil, 2},
		"a follower":                         {byKafka, "1,2", "1,2", ids{2}, nil, 2},
		"without records":                    {byKafka, "1,2", "2", ids{2}, noRecords, 2},
		"in place of all of Kafka's brokers": {byKafka, "1,2", "1,2", ids{1, 2, 3}, nil, 1},
		"in place of all of broker --config": {byConfig, "1,2", "1,2", ids{1, 2, 3}, nil, 1},
		"in place of all of dev's brokers":   {byDev, "1,2", "1,2", ids{1, 2, 3}, nil, 1},
		"a damaged state":                    {byKafka, "1,2", "x", ids{2}, nil, 2},
		"a part of a sandbox":                {byIDs, "1,2", "1,2", ids{2, 3}, nil, 2},
		"beside a disk in a sandbox":         {byIDs, "1,2", "2", ids{1, 2}, onDisk, 2},

		"forced":                {byKafka, "1,2", "2", ids{2}, force, 0},
		"on disk":               {byKafka, "1,2", "2", ids{2}, onDisk, 0},
		"outside the ISR":       {byKafka, "1,2", "1", ids{2}, nil, 0},
		"the only replica":      {byKafka, "2", "2", ids{2}, nil, 0},
		"a new id":              {byKafka, "1,2", "1,2", ids{3}, nil, 0},
		"before any leader":     {byKafka, "1,2", "", ids{2}, nil, 0},
		"a sandbox":             {byIDs, "1,2", "1,2", ids{1, 2, 3}, nil, 0},
		"a sandbox of assembly": {byAssembly, "1,2", "1,2", ids{1, 2}, nil, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newChroot(t)
				if err := test.found(c); err != nil {
					t.Fatal(err)
				}
				c.create("/brokers/topics/damaged", "{")
				c.create("/brokers/topics/t", `{"version":1,"partitions":{"0":[`+test.replicas+`]}}`)
				if test.isr != "" {
					c.createState(test.isr)
				}
				err := c.start(test.tune, test.start...)
				if test.refused == 0 {
					if err != nil {
						t.Error(err)
					}
					return
				}
				wantRefusal(t, err, fmt.Sprintf("broker %d keeps no records on disk, but is in the ISR of t-0", test.refused), "--force", "BrokersOptions.Force")
			})
		})
	}
}

// A replica that a reassignment adds or removes can be elected, and can have records, like any other.
func TestBrokerWithoutDiskDuringAReassignment(t *testing.T) {
	for name, test := range map[string]struct {
		adding, removing, isr string // the replicas are 1 and 2, and broker 2 starts
		refused               bool
	}{
		"it is being added":          {"2", "", "1,2", true},
		"it is being removed":        {"", "2", "1,2", true},
		"it replaces the other":      {"2", "1", "1,2", true},
		"the other is being added":   {"1", "", "2", true},
		"the other is being removed": {"", "1", "1,2", true},
		"it has not caught up":       {"2", "1", "1", false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newChroot(t)
				if err := byKafka(c); err != nil {
					t.Fatal(err)
				}
				c.create("/brokers/topics/t", fmt.Sprintf(`{"version":2,"partitions":{"0":[1,2]},"adding_replicas":{"0":[%s]},"removing_replicas":{"0":[%s]}}`,
					test.adding, test.removing))
				c.createState(test.isr)
				if err := c.start(nil, 2); test.refused {
					wantRefusal(t, err, "broker 2 keeps no records on disk")
				} else if err != nil {
					t.Error(err)
				}
			})
		})
	}
}

func wantRefusal(t *testing.T, err error, parts ...string) {
	t.Helper()
	if e, ok := errors.AsType[*errkind.Error](err); !ok || e.Kind != errkind.Refused {
		t.Fatalf("got %v, want a refusal", err)
	}
	for _, part := range parts {
		if !strings.Contains(err.Error(), part) {
			t.Errorf("%q lacks %q", err, part)
		}
	}
}

// unreadable answers every read with NoAuth.
type unreadable struct{}

func (unreadable) Read(_ context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error) {
	return slices.Repeat([]zkpaths.Node{{Code: zkpaths.NoAuth}}, len(reads)), nil
}

func TestUnreadablePartitionIsNotTakenForEmpty(t *testing.T) {
	_, err := readAll(t.Context(), unreadable{}, []string{"/brokers/topics/t"})
	wantRefusal(t, err, "/brokers/topics/t", "--force")
}
