package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/config"
	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// clusterIdentity tells clusters apart.
type clusterIdentity struct {
	id        string // "" if there is none
	brokers   int
	endpoints []string // HOST:PORT
}

// identity reads the cluster id and the registrations.
func (a byZnode) identity(ctx context.Context) (c clusterIdentity, _ error) {
	n, ok, err := adminzk.Get(ctx, a.z, zkpaths.ClusterID)
	if ok {
		c.id, err = zkpaths.DecodeClusterID(n.Data)
	}
	if err != nil {
		return c, err
	}
	brokers, _, err := adminzk.Brokers(ctx, a.z)
	if err != nil {
		return clusterIdentity{}, err
	}
	c.brokers = len(brokers)
	for _, b := range brokers {
		for _, e := range b.Endpoints {
			c.endpoints = append(c.endpoints, net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port))))
		}
	}
	return c, nil
}

func identityOfBroker(ctx context.Context, broker requester) (c clusterIdentity, _ error) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{}
	resp, err := ask[*kmsg.MetadataResponse](ctx, broker, req)
	if err != nil {
		return c, err
	}
	if resp.ClusterID == nil || *resp.ClusterID == "" {
		return c, errors.New("the broker reports no cluster id")
	}
	c.id, c.brokers = *resp.ClusterID, len(resp.Brokers)
	for _, b := range resp.Brokers {
		c.endpoints = append(c.endpoints, net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))))
	}
	return c, nil
}

func (a byRequest) identity(ctx context.Context) (clusterIdentity, error) {
	return identityOfBroker(ctx, a.client)
}

// describe names the cluster at a for a prompt. Without an id, the address has to do.
func (a address) describe(c clusterIdentity) string {
	if c.id == "" {
		return a.String()
	}
	return fmt.Sprintf("%v, cluster %s with %s", a, c.id, humanize.Counted(c.brokers, "broker"))
}

// difference says why a and b are not one cluster, or returns "".
func difference(a, b address, x, y clusterIdentity) string {
	shared := slices.ContainsFunc(x.endpoints, func(e string) bool { return slices.Contains(y.endpoints, e) })
	switch {
	case x.id != y.id:
		return fmt.Sprintf("have the cluster ids %s and %s", cmp.Or(x.id, "(none)"), cmp.Or(y.id, "(none)"))
	case !a.zooKeeper && !b.zooKeeper: // they may be two listeners
	case len(x.endpoints) > 0 && len(y.endpoints) > 0 && !shared:
		return "have the same cluster id but no broker in common, like a cluster and its copy"
	}
	return ""
}

// identify connects to a.
func (a address) identify(ctx context.Context, c *config.Config, timeout time.Duration) (clusterIdentity, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if a.zooKeeper {
		r := reading{config: c, log: logging.Discard(logrus.PanicLevel)}
		if err := r.dial(ctx, readOnly); err != nil {
			return clusterIdentity{}, err
		}
		defer r.close()
		return byZnode{z: r.store()}.identity(ctx)
	}
	client, err := kafkaClient(a.servers, timeout, a.client)
	if err != nil {
		return clusterIdentity{}, err
	}
	defer client.Close()
	return client.firstIdentity(ctx)
}

// checkOneCluster fails if the address that a command uses and another of all lead to
// different clusters. A flag settles which one is meant.
func checkOneCluster(cmd *cobra.Command, c *config.Config, timeout time.Duration, used address, all []address) error {
	if used.rank == rankFlag || usesDevCredentials(c, used) {
		return nil
	}
	for _, other := range all {
		if other.servers != used.servers {
			if err := compareClusters(cmd, c, timeout, used, other); err != nil {
				return err
			}
		}
	}
	return nil
}

// usesDevCredentials reports whether useDevCredentials has chosen a login. No other cluster
// accepts it, and there is none for the second address.
func usesDevCredentials(c *config.Config, used address) bool {
	dir := os.Getenv(secureDirVariable)
	return dir != "" && slices.ContainsFunc([]string{c.Lookup("zookeeper.ssl.truststore.location").Value, used.client.File}, func(file string) bool {
		return filepath.Dir(file) == filepath.Clean(dir)
	})
}

// compareClusters only warns if an address does not answer: the tools are needed most
// when the brokers are down.
func compareClusters(cmd *cobra.Command, c *config.Config, timeout time.Duration, used, other address) error {
	timeout /= 6
	var x, y clusterIdentity
	var usedErr, otherErr error
	var wg sync.WaitGroup
	wg.Go(func() { x, usedErr = used.identify(cmd.Context(), c, timeout) })
	wg.Go(func() { y, otherErr = other.identify(cmd.Context(), c, timeout) })
	wg.Wait()
	if err := cmd.Context().Err(); err != nil {
		return err
	}
	if err := cmp.Or(otherErr, usedErr); err != nil {
		report.PrintLine(cmd.ErrOrStderr(), fmt.Sprintf("warning: using %v; cannot tell whether %v is the same cluster: %v", used, other, err))
	} else if why := difference(used, other, x, y); why != "" {
		remedy := "remove one of them, or choose with a flag"
		if other.rank == rankFlag {
			remedy = "give both addresses of one cluster"
		}
		return usageError("two addresses lead to different clusters: %v and %v %s; %s", used, other, why, remedy)
	}
	return nil
}

// firstIdentity asks all bootstrap servers at once. The first to answer counts.
func (c brokerClient) firstIdentity(ctx context.Context) (clusterIdentity, error) {
	type answer struct {
		cluster clusterIdentity
		err     error
	}
	seeds := c.SeedBrokers()
	answers := make(chan answer, len(seeds))
	for _, seed := range seeds {
		go func() {
			cluster, err := identityOfBroker(ctx, seed)
			answers <- answer{cluster, err}
		}()
	}
	var last answer
	for range seeds {
		last = <-answers
		if last.err == nil {
			break
		}
	}
	return last.cluster, last.err
}
