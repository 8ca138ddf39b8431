package clusteradmin

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/admin/zkwait"
)

// anyBroker stands for a broker's id in requestLimited.
const anyBroker = -1

// isLimited reports whether a request must go through requestLimited. The library would repeat it after
// a timeout, and further requests would queue behind it on the same connection.
func (c Client) isLimited(req kmsg.Request) bool {
	// The library sets the version later, and ours never ask to create a topic.
	return c.Unanswered != nil && req.Key() != int16(kmsg.Metadata) && zkwait.MayWait(req)
}

// requestLimited sends a request that may wait for ZooKeeper to one broker, or to one after the other until one answers.
func (c Client) requestLimited(ctx context.Context, id int, req kmsg.Request) (resp kmsg.Response, err error) {
	addresses, err := c.addressesOf(ctx, id)
	if err != nil {
		return nil, err
	}
	patience := c.patienceFor(req)
	req.SetVersion(req.MaxVersion())
	body := req.AppendTo([]byte{})
	if body == nil {
		return nil, errLongString
	}
	for _, address := range addresses {
		own := kmsg.RequestForKey(req.Key()) // a copy: the library writes to it, perhaps after we have given up
		own.SetVersion(req.GetVersion())
		if err := own.ReadFrom(body); err != nil {
			return nil, err
		}
		bounded, cancel := context.WithTimeout(ctx, patience)
		resp, err = c.Unanswered.Do(bounded, address, func(ctx context.Context) (kmsg.Response, error) { return c.sendOnce(ctx, address, own) })
		cancel()
		if err == nil || ctx.Err() != nil {
			break
		}
	}
	return resp, err
}

// patienceFor returns how long one broker may take to answer. A read leaves time to ask other brokers or to go on
// without it. Giving up early on a change would gain nothing, and leave its outcome unknown.
func (c Client) patienceFor(req kmsg.Request) time.Duration {
	least, _ := c.OptValue(kgo.RequestTimeoutOverhead).(time.Duration)
	if req.Key() == int16(kmsg.IncrementalAlterConfigs) {
		return max(least, c.timeout)
	}
	return max(least, c.timeout/3)
}

// addressesOf returns the address of a broker, or those of all in random order.
func (c Client) addressesOf(ctx context.Context, id int) ([]string, error) {
	informants := []kmsg.Requestor{c.Client}
	if id != anyBroker { // it comes first, so that no other broker can delay the request
		informants = slices.Insert(informants, 0, kmsg.Requestor(c.Client.Broker(id)))
	}
	for _, informant := range informants {
		resp, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}).RequestWith(ctx, informant)
		if err != nil {
			return nil, err
		}
		var addresses []string
		for _, i := range rand.Perm(len(resp.Brokers)) {
			if b := resp.Brokers[i]; id == anyBroker || id == int(b.NodeID) {
				addresses = append(addresses, net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))))
			}
		}
		if addresses != nil {
			return addresses, nil
		}
	}
	if id == anyBroker {
		return c.seeds[:1], nil
	}
	return nil, fmt.Errorf("broker %d is not in the metadata", id)
}

// sendOnce uses a connection of its own, and waits as long as the library allows.
func (c Client) sendOnce(ctx context.Context, address string, req kmsg.Request) (kmsg.Response, error) {
	client, err := kgo.NewClient(append(slices.Clone(c.Opts()), kgo.SeedBrokers(address), kgo.DisableClientMetrics(), kgo.RequestTimeoutOverhead(15*time.Minute))...)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	return client.SeedBrokers()[0].Request(ctx, req)
}
