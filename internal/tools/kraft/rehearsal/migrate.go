package rehearsal

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/node/kraftprocess"
	"github.com/zkcontroller/zkcontroller/internal/node/kraftregistration"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// defaultHeap returns enough heap for a cluster.
// The controller builds one request with all partitions for each broker.
// With 20 brokers and 100,000 partitions this gives 642 MiB, and BenchmarkRehearse peaks at 364 MiB on Java 17.
func defaultHeap(c *zkmeta.Cluster) int64 {
	heap := int64(256 << 20)
	for _, topic := range c.Topics {
		heap += int64(len(topic.Partitions)) * (2<<10 + 100*int64(len(c.Brokers)))
	}
	return heap &^ (1<<20 - 1)
}

func (t *Trial) start(ctx context.Context) (_ string, err error) {
	if t.cluster.ClusterID.Status != zkmeta.Present {
		return "", &setback{name: "no-cluster-id", about: []string{zkpaths.ClusterID}, brief: "the cluster has no id",
			says: "a quorum cannot be formatted without the cluster's id", remedy: "write back the cluster.id of a broker's meta.properties"}
	}
	if t.report.Heap = t.opts.Heap; t.report.Heap == 0 {
		t.report.Heap = defaultHeap(t.cluster)
	}
	session := fmt.Sprint(longSession.Milliseconds())
	o := kraftprocess.Options{Kafka: t.kafka, Dir: t.dir, ClusterID: t.cluster.ClusterID.Payload, ZooKeeper: t.zkPort.Addr().String(),
		NodeID: kraftprocess.DefaultNodeID, Port: t.opts.Port, Heap: t.report.Heap, Properties: map[string]string{
			// Leaders must not change just because time passes.
			"auto.leader.rebalance.enable": "false", "broker.session.timeout.ms": session, "zookeeper.session.timeout.ms": session,
		}}
	maps.Copy(o.Properties, t.keys)
	if v := t.original.version; v != (kafka.ProtocolVersion{}) {
		o.MetadataVersion = v.String()
	}
	// The controller would apply the configuration of a broker with its id to itself.
	for t.cluster.Broker(kafka.BrokerID(o.NodeID)) != nil || t.cluster.BrokerConfigs[fmt.Sprint(o.NodeID)] != nil {
		o.NodeID++
	}
	if t.opts.Keep != "" {
		t.report.Log = filepath.Join(t.dir, "controller.log")
	}
	if t.kraft, err = kraftprocess.Start(ctx, o); err != nil {
		return "", err
	}
	return fmt.Sprintf("Kafka %s on Java %d with %s of heap, process %d", t.kafka.Version, t.kafka.JavaVersion, humanize.Bytes(o.Heap), t.kraft.PID()), nil
}

// stopKRaft ends the JVM if it runs, and records what it used.
func (t *Trial) stopKRaft() {
	if t.kraft == nil {
		return
	}
	t.recordStates()
	t.kraft.Stop()
	t.report.HeapPeak, t.report.Requests = t.kraft.HeapPeak(), t.sink.received()
	t.kraft = nil
}

// register registers the brokers of the copy, whose endpoints are the sink's.
func (t *Trial) register(ctx context.Context) (string, error) {
	if len(t.cluster.Brokers) == 0 {
		return "", &setback{name: kraftStuck, about: []string{"brokers"}, brief: "no broker is registered",
			says: "the KRaft controller would wait for a broker forever", remedy: "start the brokers, or give --as-if-registered"}
	}
	t.channel = kraftregistration.NewChannel([]string{t.kraft.Addr()}, wire.DialOptions{ClientID: "zkcontroller-rehearsal"})
	t.cleanup = append(t.cleanup, t.channel.Close)
	var brokers []*kraftregistration.Lifecycle
	for _, b := range t.cluster.Brokers {
		broker := kraftregistration.Broker{ID: b.ID, ClusterID: t.cluster.ClusterID.Payload, Endpoints: b.Payload.Endpoints,
			Level: kraftregistration.Level(t.original.version), Directories: [][16]byte{kraftregistration.NewID()}}
		if b.Payload.HasRack {
			broker.Rack = &b.Payload.Rack
		}
		l := kraftregistration.Start(t.channel, kraftregistration.Options{Broker: broker})
		brokers, t.cleanup = append(brokers, l), append(t.cleanup, l.Close)
	}
	var refused *kraftregistration.RefusedError
	err := t.await(ctx, func(s kraftprocess.Status) bool {
		if _, stuck := repeatedError(s); stuck || s.Reached(kraftprocess.BecomeController) {
			return true // the next step reports what the driver does
		}
		return slices.ContainsFunc(brokers, func(l *kraftregistration.Lifecycle) bool { return errors.As(l.Status().Err, &refused) }) ||
			!slices.ContainsFunc(brokers, func(l *kraftregistration.Lifecycle) bool { return l.Status().Epoch == kafka.NoBrokerEpoch })
	})
	if refused != nil {
		return "", &setback{name: "registration-refused", about: []string{fmt.Sprint("broker ", refused.Broker)}, brief: "a broker was refused",
			says: refused.Error(), remedy: "give the controllers the brokers' " + listenerKey}
	}
	return humanize.Counted(len(brokers), "broker") + " on the listener " + t.keys[listenerKey], err
}

func (t *Trial) migrate(ctx context.Context) (string, error) {
	restarted, err := t.passLeftOverOffset(ctx)
	if err != nil {
		return "", err
	}
	took, err := t.awaitDualWrite(ctx)
	if err != nil {
		return "", err
	}
	t.recordStates()
	status, writes := t.kraft.Status(), 0
	entry, _ := status.Find("ZK writes when reconciling")
	for _, m := range writeCount.FindAllStringSubmatch(entry.Message, -1) {
		t.report.ZKWrites[m[1]], _ = strconv.Atoi(m[2])
		writes += t.report.ZKWrites[m[1]]
	}
	says := fmt.Sprintf("DUAL_WRITE after %.1f s, with %s back to ZooKeeper", took.Seconds(), humanize.Counted(writes, "write"))
	if !status.Reached(kraftprocess.ZKMigration) {
		says += "; it skipped the copy"
	}
	if restarted {
		says += " and waited until it was restarted"
	}
	return says, nil
}

var writeCount = regexp.MustCompile(`(\w+)=(\d+)`)

// passLeftOverOffset shortens the wait of a controller that finds the offset of
// an earlier quorum in /migration (K-001). It would do nothing until its log has
// a higher offset, which can take hours, or a higher epoch, which takes a restart.
func (t *Trial) passLeftOverOffset(ctx context.Context) (restarted bool, err error) {
	const soon = 40 // the log grows by two records a second
	left := t.cluster.Migration.Payload
	if left.MetadataOffset <= 0 || left.MetadataEpoch < 1 || left.MetadataEpoch == 1 && left.MetadataOffset <= soon {
		return false, nil
	}
	if err := t.await(ctx, func(s kraftprocess.Status) bool { return s.Reached(kraftprocess.SyncKRaftToZK) }); err != nil {
		return false, err
	}
	if left.MetadataEpoch > 1 {
		return false, stuck(kraftprocess.SyncKRaftToZK, fmt.Sprintf("it skipped the copy, and will delete every topic when its log passes offset %d of epoch %d",
			left.MetadataOffset, left.MetadataEpoch), kraftprocess.Entry{})
	}
	return true, t.kraft.Restart(ctx, nil)
}

// awaitDualWrite returns the time from the start of the JVM to DUAL_WRITE, once the znodes confirm that state.
func (t *Trial) awaitDualWrite(ctx context.Context) (took time.Duration, err error) {
	err = t.await(ctx, func(s kraftprocess.Status) bool {
		took = s.Transitions[len(s.Transitions)-1].At.Sub(s.Transitions[0].At)
		return s.State == kraftprocess.DualWrite && heldByKRaft(t.zk.data(zkpaths.Controller))
	})
	if err != nil {
		return 0, err
	}
	return took, t.awaitNextOffset(ctx)
}

// recordStates records the driver's way to its first DUAL_WRITE, as far as it has come.
func (t *Trial) recordStates() {
	if len(t.report.States) > 0 {
		return
	}
	transitions := t.kraft.Status().Transitions
	for _, tr := range transitions {
		t.report.States = append(t.report.States, State{tr.State, seconds(tr.At.Sub(transitions[0].At))})
	}
}

func (t *Trial) failover(ctx context.Context) (string, error) {
	if err := t.kraft.Restart(ctx, nil); err != nil {
		return "", err
	}
	took, err := t.awaitDualWrite(ctx)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("DUAL_WRITE again after %.1f s; equal", took.Seconds()), t.compareWithLog(ctx)
}
