package guide

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/neterr"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/phase"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/tools/clusteradmin"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/configs"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/readiness"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// maxLag is how long ago a controller may have been level with the leader. An idle one fetches twice a second.
const maxLag = 5 * time.Second

// facts is all that decide knows.
type facts struct {
	check       *readiness.Report
	zk          *zkmeta.Cluster
	answers     *brokermeta.Cluster
	cutOff      map[kafka.BrokerID]bool // brokers that get no answer from the KRaft controller
	controllers []Controller
	quorum      brokermeta.Answer[quorum]
}

// quorum is the KRaft leader's view of the controllers.
type quorum struct {
	leader   kafka.BrokerID
	caughtUp map[kafka.BrokerID]bool // has every voter
}

// askServers adds what the check does not ask the brokers and controllers.
func (f *facts) askServers(ctx context.Context, o Options) {
	ctx, cancel := context.WithTimeout(ctx, o.Client.Timeout)
	defer cancel()
	var wg sync.WaitGroup
	cutOff := make([]bool, len(f.answers.Brokers))
	var informant *brokermeta.Broker
	for i := range f.answers.Brokers {
		b := &f.answers.Brokers[i]
		if b.Err == nil && f.check.Phase == phase.DualWrite {
			wg.Go(func() { cutOff[i] = b.NoMetadata || !reachesController(ctx, o.Client, b.Address) })
		}
		if modeOf(b) == readiness.KRaftMode {
			informant = b
		}
	}
	if informant != nil { // other brokers do not serve DescribeQuorum
		wg.Go(func() { f.quorum = describeQuorum(ctx, o.Client, informant.Address) })
	}
	voters, useTLS := f.voters(o.Configs)
	f.controllers = make([]Controller, len(voters))
	for i, v := range voters {
		wg.Go(func() { f.controllers[i] = askController(ctx, o.Client, v, useTLS) })
	}
	wg.Wait()
	f.cutOff = map[kafka.BrokerID]bool{}
	for i, b := range f.answers.Brokers {
		f.cutOff[b.ID] = cutOff[i]
	}
}

// voters returns the controllers that a running broker names, or else the files.
func (f *facts) voters(dir *configs.Directory) (_ []configs.Voter, useTLS bool) {
	var files []*readiness.File
	for _, b := range f.answers.Brokers {
		file := &readiness.File{Keys: map[string]string{}}
		for key, s := range b.Settings.Value {
			file.Keys[key] = s.Value
		}
		files = append(files, file)
	}
	if dir != nil {
		files = append(files, dir.Files[configs.ControllersMigrating]...)
	}
	for _, file := range files {
		if voters, useTLS := configs.Quorum(file); voters != nil {
			return voters, useTLS
		}
	}
	return nil, false
}

func askBroker(ctx context.Context, c *brokermeta.Client, address string, req kmsg.Request) (kmsg.Response, error) {
	client, err := clusteradmin.NewClient(address, c.Timeout, c.Config)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	return client.SeedBrokers()[0].Request(ctx, req)
}

// reachesController sends a request that only the controller answers. A broker that has not
// heard from the KRaft controller keeps trying the old one, while it serves stale metadata.
func reachesController(ctx context.Context, c *brokermeta.Client, address string) bool {
	req := kmsg.NewPtrListPartitionReassignmentsRequest()
	req.Topics = []kmsg.ListPartitionReassignmentsRequestTopic{}
	resp, err := askBroker(ctx, c, address, req)
	if err != nil {
		return false
	}
	code := kafka.ErrorCode(resp.(*kmsg.ListPartitionReassignmentsResponse).ErrorCode)
	return code == kafka.NoError || code == kafka.ClusterAuthorizationFailed // that refusal is the controller's
}

func describeQuorum(ctx context.Context, c *brokermeta.Client, address string) brokermeta.Answer[quorum] {
	req := kmsg.NewPtrDescribeQuorumRequest()
	req.Topics = []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}}}
	resp, err := askBroker(ctx, c, address, req)
	if err != nil {
		return brokermeta.Answer[quorum]{Err: err}
	}
	return quorumOf(resp.(*kmsg.DescribeQuorumResponse))
}

func quorumOf(resp *kmsg.DescribeQuorumResponse) brokermeta.Answer[quorum] {
	if resp.ErrorCode != 0 || len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return brokermeta.Answer[quorum]{Err: fmt.Errorf("DescribeQuorum: %w", kafka.ErrorCode(resp.ErrorCode))}
	}
	p := resp.Topics[0].Partitions[0]
	if p.ErrorCode != 0 {
		return brokermeta.Answer[quorum]{Err: fmt.Errorf("DescribeQuorum: %w", kafka.ErrorCode(p.ErrorCode))}
	}
	q := quorum{kafka.BrokerID(p.LeaderID), map[kafka.BrokerID]bool{}}
	var now int64 // by the leader's clock, as all of these times are
	for _, v := range p.CurrentVoters {
		now = max(now, v.LastCaughtUpTimestamp)
	}
	for _, v := range p.CurrentVoters {
		q.caughtUp[kafka.BrokerID(v.ReplicaID)] = v.LastCaughtUpTimestamp > 0 && now-v.LastCaughtUpTimestamp <= maxLag.Milliseconds()
	}
	return brokermeta.Known(q)
}

// askController needs no SASL login, because a server answers ApiVersions before it.
func askController(ctx context.Context, c *brokermeta.Client, v configs.Voter, useTLS bool) Controller {
	result := Controller{Server: Server{ID: v.ID, Address: v.Address, Mode: Unknown}}
	resp, err := controllerVersions(ctx, c, v.Address, useTLS)
	switch {
	case neterr.Refused(err):
		result.Mode = readiness.Down
	case err != nil:
		result.Trouble = err.Error()
	case resp.ErrorCode != 0 || !serves(resp, kmsg.Vote):
		result.Trouble = "the server at this address is no KRaft controller"
	case resp.ZkMigrationReady:
		result.Mode = readiness.MigrationMode
	default:
		result.Mode = Final
	}
	return result
}

func controllerVersions(ctx context.Context, c *brokermeta.Client, address string, useTLS bool) (*kmsg.ApiVersionsResponse, error) {
	o := wire.DialOptions{ClientID: "zkcontroller", MaxResponse: 1 << 20}
	if useTLS {
		if c.Config.TLS() == nil {
			return nil, errors.New("its listener needs TLS; give --bootstrap-server a TLS listener, and --command-config stores that the controllers accept")
		}
		o.Security = &wire.ClientSecurity{TLS: c.Config.TLS()}
	}
	conn, err := wire.Dial(ctx, address, o)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	resp, err := conn.Request(ctx, &kmsg.ApiVersionsRequest{Version: 3, ClientSoftwareName: "zkcontroller", ClientSoftwareVersion: "1"})
	if err != nil {
		return nil, err
	}
	return resp.(*kmsg.ApiVersionsResponse), nil
}

func serves(resp *kmsg.ApiVersionsResponse, key kmsg.Key) bool {
	for _, k := range resp.ApiKeys {
		if k.ApiKey == key.Int16() {
			return true
		}
	}
	return false
}
