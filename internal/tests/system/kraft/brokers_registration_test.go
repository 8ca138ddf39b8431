package kraft

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/node/kraftprocess"
	"github.com/zkcontroller/zkcontroller/internal/node/kraftregistration"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/internal/tests/krafttest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// countingBroker returns a broker whose port counts control requests.
func countingBroker(r *clientRig, id kafka.BrokerID) (kraftregistration.Broker, *atomic.Int32) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	r.must(err)
	var requests atomic.Int32
	all := kafka.VersionRange{Max: 8}
	r.t.Cleanup(wire.Serve(ln, wire.HandlerFunc(func(_ context.Context, req *wire.Request) {
		requests.Add(1)
		req.ReplyControl(control.Response{})
	}), wire.ServerOptions{Table: []wire.APIVersion{{Key: 4, VersionRange: all}, {Key: 6, VersionRange: all}, {Key: 18, VersionRange: all}}}).Close)
	return kraftregistration.Broker{ID: id, ClusterID: r.clusterID(), Level: 21, Directories: [][16]byte{kraftregistration.NewID()},
		Endpoints: []kafka.Endpoint{{Listener: "PLAINTEXT", Host: "127.0.0.1", Port: int32(ln.Addr().(*net.TCPAddr).Port)}}}, &requests
}

// The facts of spec/kraft-migration.md §1.5 on which the registration client relies.
func TestQuorumTreatsRegistrationsAsSpecified(t *testing.T) {
	krafttest.Full(t)
	r := newClientRig(t, zktest.StartCluster(t, zktest.Release("3.9"), zktest.Brokers(1), zktest.Topic("pay", 1, 1)).ZooKeeper)
	kc := r.startQuorum(0, nil)
	r.must(kc.AwaitState(r.ctx, kraftprocess.WaitForBrokers))
	channel := kraftregistration.NewChannel([]string{kc.Addr()}, wire.DialOptions{})
	defer channel.Close()
	one, toOne := countingBroker(r, 1)
	first := kraftregistration.Start(channel, kraftregistration.Options{Broker: one})
	defer first.Close()
	r.must(first.Unfenced(r.ctx))
	two, toTwo := countingBroker(r, 2)
	for name, c := range map[string]struct {
		change func(*kraftregistration.Broker)
		want   kafka.ErrorCode
	}{
		"other cluster":     {func(b *kraftregistration.Broker) { b.ClusterID = krafttest.ClusterID }, apierror.InconsistentClusterID},
		"id with a session": {func(b *kraftregistration.Broker) { b.ID = 1 }, apierror.DuplicateBrokerRegistration},
		"directory twice":   {func(b *kraftregistration.Broker) { b.Directories = append(b.Directories, b.Directories...) }, apierror.InvalidRegistration},
		"directory taken":   {func(b *kraftregistration.Broker) { b.Directories = one.Directories }, apierror.InvalidRegistration},
	} {
		b := two
		c.change(&b)
		l := kraftregistration.Start(channel, kraftregistration.Options{Broker: b})
		r.await(name+" is refused with "+c.want.String(), func() bool { return errors.Is(l.Status().Err, c.want) })
		l.Close()
	}

	r.must(kc.AwaitState(r.ctx, kraftprocess.DualWrite))
	epoch := r.ask(kc.Addr(), "BrokerRegistration", 4, `{"BrokerID":2,"ClusterID":%q,"IncarnationID":[2],"IsMigratingZkBroker":true,"LogDirs":[[2]],
		"Listeners":[{"Name":"PLAINTEXT","Host":"127.0.0.1","Port":%d}],"Features":[{"Name":"metadata.version","MinSupportedVersion":21,"MaxSupportedVersion":21}]}`,
		two.ClusterID, two.Endpoints[0].Port).(*kmsg.BrokerRegistrationResponse).BrokerEpoch
	r.ask(kc.Addr(), "CreateTopics", 7, `{"Topics":[{"Topic":"made","NumPartitions":1,"ReplicationFactor":1}]}`)
	r.awaitZnode("/brokers/topics/made", "topic_id")
	r.await("the unfenced broker gets requests", func() bool { return toOne.Load() >= 5 })
	r.expect(toTwo.Load() == 0, "a fenced broker got requests")

	// Broker 2 reports an old offset once, which holds up the shutdown of broker 1 until it is fenced.
	began := time.Now()
	r.ask(kc.Addr(), "BrokerHeartbeat", 1, `{"BrokerID":2,"BrokerEpoch":%d,"CurrentMetadataOffset":%[1]d}`, epoch)
	r.must(first.ShutDown(r.ctx))
	r.expect(time.Since(began) >= 9*time.Second, "the shutdown was allowed after %v", time.Since(began))
	t.Logf("fenced after %v", time.Since(began))
	_, err := kc.AwaitEntry(r.ctx, "Fencing broker 2", 1)
	r.must(err)
	r.await("broker 2 got requests while it was unfenced", func() bool { return toTwo.Load() > 0 })
}

func TestVoterWithoutMajorityAnswersNotController(t *testing.T) {
	krafttest.Full(t)
	r := newClientRig(t, zktest.StartCluster(t, zktest.Release("3.9"), zktest.Brokers(1)).ZooKeeper)
	port := r.freePort()
	broker, _ := countingBroker(r, 1) // its port also stands for a voter that never votes
	kc := r.startQuorum(port, map[string]string{"controller.quorum.voters": fmt.Sprintf("3000@127.0.0.1:%d,3001@127.0.0.1:%d", port, broker.Endpoints[0].Port)})
	channel := kraftregistration.NewChannel([]string{kc.Addr()}, wire.DialOptions{})
	defer channel.Close()
	l := kraftregistration.Start(channel, kraftregistration.Options{Broker: broker})
	defer l.Close()
	r.await("the voter answers NOT_CONTROLLER", func() bool { return errors.Is(l.Status().Err, kafka.NotController) })
}
