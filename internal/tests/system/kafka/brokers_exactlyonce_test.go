package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/tests/durability"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

var copyRounds = durability.CopyFlags()

// Transactional copiers copy every record exactly once and in order, while brokers that are
// processes of their own are killed and frozen.
func TestExactlyOnce(t *testing.T) {
	t.Setenv("GOMAXPROCS", "1") // for dozens of brokers, whose idle threads would spin
	copyRounds.Play(t, func(t *testing.T, s durability.Setup) durability.Cluster {
		lines := []string{"zookeeper.session.timeout.ms=2000", "replica.lag.time.max.ms=1500", "replica.fetch.backoff.ms=100",
			"inter.broker.protocol.version=" + s.Release}
		for key, value := range durability.CopySettings() {
			lines = append(lines, key+"="+value)
		}
		zk := testenv.ZooKeeper(t).Addr()
		p := &processes{t: t, zk: dialZooKeeper(t, zk), members: map[int32]*kafkaBroker{}, ours: map[int32]*ourBroker{}}
		for id := 1; id <= s.Brokers; id++ {
			dirs := "log.dirs="
			if s.OnDisk {
				dirs += folder(t) + "," + folder(t)
			}
			b := startBroker(t, zk, id, true, append(lines, dirs)...)
			p.members[int32(id)], p.ours[int32(id)] = b.kafkaBroker, b
		}
		testenv.Eventually(t, "all brokers registered", func() bool {
			ids, _, _ := p.zk.Children("/brokers/ids")
			return len(ids) == s.Brokers
		})
		if s.OnDisk {
			return p
		}
		return &forgetful{processes: p}
	})
}

// forgetful are processes with logs in memory. To kill one is to destroy its disk, which loses
// nothing only if it has left every ISR. So it is frozen first, and killed once it has left them.
type forgetful struct {
	*processes
	hurt bool // since the last Heal, by a fault that ends a session
}

// Heal is durability.Cluster's.
func (f *forgetful) Heal(ctx context.Context) error {
	f.hurt = false
	return f.processes.Heal(ctx)
}

// Do is durability.Cluster's.
func (f *forgetful) Do(ctx context.Context, a durability.Act) error {
	if a.Op != durability.Crash {
		f.hurt = f.hurt || slices.Contains([]durability.Op{durability.Freeze, durability.Expire}, a.Op)
		return f.processes.Do(ctx, a)
	}
	if err := f.harmless(a.Broker); err != nil {
		return err
	}
	m := f.members[a.Broker]
	if err := m.Cmd.Process.Signal(syscall.SIGSTOP); err != nil {
		return err
	}
	_ = f.zk.Delete(zkpaths.BrokerPath(kafka.BrokerID(a.Broker)), -1) // or its session ends soon
	for begin := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		isrs, err := f.isrs()
		if err == nil && !slices.ContainsFunc(isrs, func(isr []kafka.BrokerID) bool { return slices.Contains(isr, kafka.BrokerID(a.Broker)) }) {
			m.Kill()
			return nil
		}
		if slices.ContainsFunc(isrs, func(isr []kafka.BrokerID) bool { return slices.Equal(isr, []kafka.BrokerID{kafka.BrokerID(a.Broker)}) }) {
			return f.spare(a.Broker)
		}
		if time.Since(begin) > patience {
			f.t.Fatalf("broker %d, which is frozen and not registered, stays in an ISR: %v, %v", a.Broker, isrs, err)
		}
	}
}

// spare lets a frozen broker go on with its logs, because it has become the last member of an ISR.
// It returns the error that tells the round that there was no crash.
func (f *forgetful) spare(id int32) error {
	f.hurt = true
	m := f.members[id]
	if err := m.Cmd.Process.Signal(syscall.SIGCONT); err != nil {
		f.t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(f.t.Context(), patience)
	defer cancel()
	// Its registration was deleted, and it registers again only in a new session.
	if err := f.untilDone(ctx, m, func() error { return f.ours[id].fault(map[string]any{"op": "expire-session"}) }); err != nil {
		f.t.Fatalf("expire the session of broker %d: %v", id, err)
	}
	return fmt.Errorf("the other replicas have just left an ISR of broker %d", id)
}

// harmless returns an error unless the partitions can do without a broker's logs.
func (f *forgetful) harmless(id int32) error {
	if f.hurt {
		return errors.New("another broker may be about to leave the ISRs")
	}
	isrs, err := f.isrs()
	for _, isr := range isrs {
		if len(isr) < 2 && slices.Contains(isr, kafka.BrokerID(id)) {
			return fmt.Errorf("broker %d is needed in the ISR %v", id, isr)
		}
	}
	return err
}

// isrs returns the ISRs of all partitions, from ZooKeeper.
func (f *forgetful) isrs() (all [][]kafka.BrokerID, err error) {
	topics, _, err := f.zk.Children(zkpaths.BrokerTopics)
	for _, topic := range topics {
		partitions, _, more := f.zk.Children(zkpaths.PartitionsPath(topic))
		err = errors.Join(err, more)
		for n := range int32(len(partitions)) {
			tp := kafka.TopicPartition{Topic: topic, Partition: n}
			data, _, more := f.zk.Get(zkpaths.PartitionStatePath(tp))
			state, bad := zkpaths.DecodePartitionState(tp, data, 0)
			all, err = append(all, state.ISR), errors.Join(err, more, bad)
		}
	}
	return all, err
}
