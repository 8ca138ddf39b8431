package troubles

import (
	"context"
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// Kafka's controller never repeats a request that a broker has refused, so the ACL alone is no repair.
func TestRefusedController(t *testing.T) {
	for _, release := range []string{"3.9.1", "2.4.1"} {
		t.Run(release, func(t *testing.T) {
			c := startCluster(t, release, []string{"a", "b"}, "offsets.topic.num.partitions=2", "offsets.topic.replication.factor=2", "group.initial.rebalance.delay.ms=0",
				"authorizer.class.name=kafka.security.authorizer.AclAuthorizer", "allow.everyone.if.no.acl.found=true")
			c.flags = []string{"--probe", "--ignore", "leaders-unbalanced"}
			c.create("old", "1:2")
			p := c.produce("old")
			p.stop()

			c.allowOnCluster(kadm.OpDescribeConfigs, kadm.OpAlter)
			finishWork := c.beginWork("new")
			c.follow(c.awaitFinding("brokers-not-authorized"), "allow the brokers' principal ClusterAction")
			c.allowOnCluster(kadm.OpClusterAction)

			c.awaitFinding("leader-not-serving")
			r := c.doctor()
			c.follow(r.Findings[r.Plan[0].Index], "has logged CLUSTER_AUTHORIZATION_FAILED.* elect a new controller")
			c.wantHealthy()
			finishWork()
			p.restart().check()
		})
	}
}

// allowOnCluster adds ACLs for the anonymous user, and waits until all brokers have read them.
func (c *cluster) allowOnCluster(operations ...kadm.ACLOperation) {
	client := c.client()
	defer client.Close()
	acl := kadm.NewACLs().Clusters().Allow("User:ANONYMOUS").AllowHosts("*").Operations(operations...).ResourcePatternType(kadm.ACLPatternLiteral)
	_, err := kadm.NewClient(client).CreateACLs(c.Context(), acl)
	c.must(err)
	req := kmsg.NewPtrDescribeACLsRequest()
	req.ResourceType, req.ResourcePatternType = kmsg.ACLResourceTypeCluster, kmsg.ACLResourcePatternTypeAny
	req.Operation, req.PermissionType = operations[len(operations)-1], kmsg.ACLPermissionTypeAny
	for _, broker := range client.SeedBrokers() {
		testenv.Eventually(c, "the broker has read the ACL", func() bool {
			resp, err := req.RequestWith(c.Context(), broker)
			return err == nil && len(resp.Resources) > 0
		})
	}
}

// beginWork asks for a topic on all brokers, and for the coordinator of a new group. Either may be refused.
// finish repeats the creation, writes to each partition, and has the group read and commit.
func (c *cluster) beginWork(name string) (finish func()) {
	client := c.client(kgo.RequestRetries(0))
	c.Cleanup(client.Close)
	admin, n := kadm.NewClient(client), len(c.brokers)
	admin.SetTimeoutMillis(2000)
	create := func() error {
		_, err := admin.CreateTopic(c.Context(), int32(n), int16(n), nil, name)
		return err
	}
	c.Logf("the creation ends with %v, and the search for a coordinator with %v", create(), admin.FindGroupCoordinators(c.Context(), name).Error())
	return func() {
		c.Helper()
		var err error
		testenv.Eventually(c, "the client has found the new controller", func() bool { // it retries nothing by itself
			err = create()
			return !errors.Is(err, kerr.NotController)
		})
		if !errors.Is(err, kerr.TopicAlreadyExists) {
			c.must(err)
		}
		ctx, cancel := context.WithTimeout(c.Context(), testenv.Patience)
		defer cancel()
		member := c.client(kgo.DisableIdempotentWrite(), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ConsumerGroup(name), kgo.ConsumeTopics(name), kgo.DisableAutoCommit())
		defer member.Close()
		for partition := range int32(n) {
			c.must(member.ProduceSync(ctx, &kgo.Record{Topic: name, Partition: partition}).FirstErr())
		}
		for read := 0; read < n; read += member.PollFetches(ctx).NumRecords() {
			if ctx.Err() != nil {
				c.Fatalf("the group has read %d of %d records", read, n)
			}
		}
		c.must(member.CommitUncommittedOffsets(ctx))
	}
}
