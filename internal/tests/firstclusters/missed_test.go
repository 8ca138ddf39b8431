package firstclusters

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// The controller repeats a request that did not arrive, but not one that a broker refused. So a repair
// has ended only when the work that clients began during the trouble can go on.

const (
	openAuthorizer = " authorizer.class.name=kafka.security.authorizer.AclAuthorizer allow.everyone.if.no.acl.found=true"
	superUser      = " super.users=User:ANONYMOUS"

	begun = "begun" // the name of the topic and the group
)

// clientBeginsWork asks for a topic, and for the coordinator of a new group, which creates the offsets topic.
// Either may be refused. At the end of the story, the client repeats both.
func (c *cluster) clientBeginsWork() {
	ctx, cancel := context.WithTimeout(c.Context(), c.patience())
	defer cancel()
	first := c.client(ctx).SeedBrokers()[0]
	create := kmsg.NewPtrCreateTopicsRequest()
	create.TimeoutMillis, create.Topics = 1000, []kmsg.CreateTopicsRequestTopic{{Topic: begun, NumPartitions: partitions, ReplicationFactor: -1}}
	created, err := create.RequestWith(ctx, first)
	c.must(err)
	find := kmsg.NewPtrFindCoordinatorRequest()
	find.CoordinatorKey, find.CoordinatorKeys = begun, []string{begun}
	_, err = find.RequestWith(ctx, first)
	c.must(err)
	c.Logf("the creation ends with error code %d", created.Topics[0].ErrorCode)
	c.hasBegun = true
}

// allowOnCluster adds an ACL for the client and the brokers, who are all anonymous.
func (c *cluster) allowOnCluster(operations ...kadm.ACLOperation) {
	ctx, cancel := context.WithTimeout(c.Context(), c.patience())
	defer cancel()
	acl := kadm.NewACLs().Clusters().Allow("User:ANONYMOUS").AllowHosts("*").Operations(operations...).ResourcePatternType(kadm.ACLPatternLiteral)
	results, err := kadm.NewClient(c.client(ctx)).CreateACLs(ctx, acl)
	c.must(err)
	for _, r := range results {
		c.must(r.Err)
	}
}

// awaitClusterAction waits until every broker has read whether the anonymous user has that right.
func (c *cluster) awaitClusterAction(allowed bool) {
	ctx, cancel := context.WithCancel(c.Context())
	defer cancel()
	for _, b := range c.brokers {
		server := c.clientOf(ctx, b.address()).SeedBrokers()[0]
		testenv.Eventually(c, "the broker has read the ACL", func() bool {
			ask := kmsg.NewPtrDescribeACLsRequest()
			ask.ResourceType, ask.ResourcePatternType = kmsg.ACLResourceTypeCluster, kmsg.ACLResourcePatternTypeAny
			ask.Operation, ask.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
			resp, err := ask.RequestWith(ctx, server)
			return err == nil && len(resp.Resources) > 0 && allowed == slices.ContainsFunc(resp.Resources[0].ACLs,
				func(a kmsg.DescribeACLsResponseResourceACL) bool {
					return a.Operation == kmsg.ACLOperationClusterAction
				})
		})
	}
}

// refuseController adds the cluster's first ACL. Brokers then refuse the controller, unless it is a super user there.
func (c *cluster) refuseController() {
	c.allowOnCluster(kadm.OpAlter, kadm.OpDescribeConfigs, kadm.OpIdempotentWrite)
	c.awaitClusterAction(false)
	c.clientBeginsWork()
}

func (c *cluster) admitController() {
	c.allowOnCluster(kadm.OpClusterAction)
	c.awaitClusterAction(true)
}

// followAdvice follows the first step until there is none. Of its cases, it takes the one for a refused controller.
func (c *cluster) followAdvice() {
	c.Helper()
	elected := false                                 // one election must do, although the brokers may need a while to follow it
	c.must(testenv.Poll(c.patience(), func() error { // followers may have to catch up
		d := c.doctor()
		if len(d.Plan) == 0 {
			return nil
		}
		f := d.Findings[d.Plan[0].Index]
		i := slices.IndexFunc(f.Remedy, func(r report.Remedy) bool { return strings.Contains(r.If+r.Do, "ClusterAction") })
		if i < 0 || elected {
			return fmt.Errorf("the advice does not end:\n%v", d)
		}
		elected = f.Remedy[i].Run != ""
		c.Logf("doctor:\n%v", d)
		c.admitController()
		if out, err := c.shell(c.Context(), f.Remedy[i].Run).CombinedOutput(); err != nil {
			c.Fatalf("%s: %v\n%s", f.Remedy[i].Run, err, out)
		}
		return fmt.Errorf("the last step was for:\n%v", d)
	}))
}

func firstClusterACL(c *cluster) {
	c.refuseController()
	c.finds("error (brokers-not-authorized|broker-out-of-date)")
	c.followAdvice()
}
