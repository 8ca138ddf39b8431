package recovery

import (
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// await waits until check succeeds, since brokers learn of changes one by one.
func (c *clients) await(what string, check func(*kadm.Client) error) {
	c.Helper()
	admin := c.admin()
	defer admin.Close()
	if err := testenv.Poll(testenv.Patience, func() error { return check(admin) }); err != nil {
		c.Fatalf("%s: %v", what, err)
	}
}

func aliceReads() *kadm.ACLBuilder {
	return kadm.NewACLs().Topics("secrets").ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:alice").AllowHosts("*").Operations(kadm.OpRead)
}

// managesUsers reports whether the release has requests for SCRAM users and quotas.
func (c *cluster) managesUsers() bool { return c.release != "2.4.1" }

// grant gives alice an ACL, a password and a quota.
func (c *cluster) grant() {
	admin, ctx := c.admin(), c.patiently()
	_, err := admin.CreateACLs(ctx, aliceReads())
	must(c.T, err)
	if c.managesUsers() {
		_, err = admin.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{{User: "alice", Mechanism: kadm.ScramSha256, Iterations: 4321, Password: "secret"}})
		must(c.T, err)
		_, err = admin.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new("alice")}},
			Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 12345}}}})
		must(c.T, err)
	}
	c.checkGrants()
}

func (c *cluster) checkACL(acl *kadm.ACLBuilder) {
	c.Helper()
	c.await("the ACL", func(admin *kadm.Client) error {
		found, err := admin.DescribeACLs(c.patiently(), acl)
		if err == nil && (len(found) != 1 || len(found[0].Described) != 1) {
			err = fmt.Errorf("got %+v", found)
		}
		return err
	})
}

func (c *cluster) checkGrants() {
	c.Helper()
	if c.checkACL(aliceReads()); !c.managesUsers() {
		return
	}
	c.await("alice's password and quota", func(admin *kadm.Client) error {
		users, err1 := admin.DescribeUserSCRAMs(c.Context(), "alice")
		quotas, err2 := admin.DescribeClientQuotas(c.Context(), false, nil)
		if got := fmt.Sprint(users, quotas); !strings.Contains(got, "4321") || !strings.Contains(got, "producer_byte_rate=12345") {
			return errors.Join(err1, err2, errors.New("got "+got))
		}
		return nil
	})
}

// checkSetting compares a topic's setting as the brokers report it.
func (c *cluster) checkSetting(topic, key, want string) {
	c.Helper()
	c.await(topic+" has "+key+"="+want, func(admin *kadm.Client) error {
		described, err := admin.DescribeTopicConfigs(c.Context(), topic)
		if err != nil {
			return err
		}
		for _, config := range described[0].Configs {
			if config.Key == key && config.MaybeValue() == want {
				return nil
			}
		}
		return fmt.Errorf("got %+v", described[0])
	})
}

// awaitRetention returns once every broker has deleted the old records of a new topic, and so has
// had the chance to delete those of the rebuilt ones.
func (c *cluster) awaitRetention() {
	topic := fmt.Sprint("canary", c.written)
	c.create(topic)
	want := ends(c.send(c.backdated, topic))
	c.await("retention has run", func(admin *kadm.Client) error {
		starts, err := admin.ListStartOffsets(c.Context(), topic)
		for p, end := range want {
			if start, _ := starts.Lookup(topic, int32(p)); start.Offset != end {
				return errors.Join(err, fmt.Errorf("got %+v", start))
			}
		}
		return nil
	})
}
