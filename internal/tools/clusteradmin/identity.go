package clusteradmin

import (
	"context"
	"errors"
	"net"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Identity tells clusters apart.
type Identity struct {
	Id        string // "" if there is none
	Brokers   int
	Endpoints []string // HOST:PORT
}

// Identity reads the cluster id and the registrations.
func (a ByZnode) Identity(ctx context.Context) (c Identity, _ error) {
	n, ok, err := adminzk.Get(ctx, a.Store, zkpaths.ClusterID)
	if ok {
		c.Id, err = zkmeta.DecodeClusterID(n.Data)
	}
	if err != nil {
		return c, err
	}
	brokers, _, err := adminzk.Brokers(ctx, a.Store)
	if err != nil {
		return Identity{}, err
	}
	c.Brokers = len(brokers)
	for _, b := range brokers {
		for _, e := range b.Endpoints {
			c.Endpoints = append(c.Endpoints, net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port))))
		}
	}
	return c, nil
}

func identityOfBroker(ctx context.Context, broker requester) (c Identity, _ error) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{}
	resp, err := ask[*kmsg.MetadataResponse](ctx, broker, req)
	if err != nil {
		return c, err
	}
	if resp.ClusterID == nil || *resp.ClusterID == "" {
		return c, errors.New("the broker reports no cluster id")
	}
	c.Id, c.Brokers = *resp.ClusterID, len(resp.Brokers)
	for _, b := range resp.Brokers {
		c.Endpoints = append(c.Endpoints, net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))))
	}
	return c, nil
}

func (a ByRequest) Identity(ctx context.Context) (Identity, error) {
	return identityOfBroker(ctx, a.Client)
}

// FirstIdentity asks all bootstrap servers at once. The first to answer counts.
func (c Client) FirstIdentity(ctx context.Context) (Identity, error) {
	type answer struct {
		cluster Identity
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
