package brokermeta

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/zkcontroller/zkcontroller/internal/rules/apiversions"
	"github.com/zkcontroller/zkcontroller/internal/security/clientconfig"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// connection sends requests to one address, and to no other broker.
type connection struct {
	*kgo.Client
	from    *Client
	address string
	serves  *kversion.Versions // nil until the broker has said

	certificates *certificateHook
}

func (c *Client) connect(address string) (connection, error) {
	options := append([]kgo.Opt{kgo.ClientID("zkcontroller"), kgo.DisableClientMetrics(), kgo.RequestTimeoutOverhead(15 * time.Minute)}, c.Config.Options(c.Timeout)...)
	certificates := &certificateHook{config: c.Config.TLS()}
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(address), kgo.WithHooks(certificates))...)
	return connection{Client: client, from: c, address: address, certificates: certificates}, err
}

// Request sends req once, and gives an error its kind.
func (c connection) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if c.serves != nil && !c.serves.HasKey(req.Key()) {
		return nil, ErrTooOld
	}
	resp, err := c.SeedBrokers()[0].Request(ctx, req)
	if err == nil {
		return resp, nil
	}
	if (ctx.Err() != nil || errors.Is(err, context.DeadlineExceeded)) && !c.from.Config.AwaitsTicket() {
		return nil, failure{ErrNoAnswer, fmt.Errorf("%s: no answer within %v", c.address, c.from.Timeout)}
	}
	if c.serves != nil {
		err = clientconfig.WithoutGuess(err)
	}
	kind := ErrNoAnswer
	if e := c.from.Config.Explain(err); e != nil {
		if err = e; c.from.Config.File != "" {
			kind = ErrLogin
		}
	}
	return nil, failure{kind, fmt.Errorf("%s: %w", c.address, err)}
}

// greet logs in, and learns who is at an address. The connection is open unless Err is set.
func (q *inquiry) greet(ctx context.Context, address string) (connection, Broker) {
	conn, err := q.connect(address)
	if err != nil {
		return conn, Broker{Err: err}
	}
	b, err := conn.identify(ctx)
	if err == nil && q.clusterID != "" && b.ClusterID != "" && b.ClusterID != q.clusterID {
		err = &OtherCluster{Address: address, ID: b.ClusterID, Want: q.clusterID, Peers: b.Peers}
	}
	if err != nil {
		conn.Close()
		return conn, Broker{Err: err}
	}
	return conn, b
}

func (c *connection) identify(ctx context.Context) (Broker, error) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{} // none; nil would mean all
	metadata, err := req.RequestWith(ctx, c)
	if err != nil {
		return Broker{}, err
	}
	ask := kmsg.NewPtrApiVersionsRequest()
	ask.ClientSoftwareName, ask.ClientSoftwareVersion = "zkcontroller", "1"
	versions, err := ask.RequestWith(ctx, c)
	if err != nil {
		return Broker{}, err
	}
	b := Broker{Address: c.address, Controller: kafka.BrokerID(metadata.ControllerID), NoMetadata: len(metadata.Brokers) == 0}
	b.Chain, _ = c.certificates.chain.Load().([]*x509.Certificate)
	if versions.ErrorCode == 0 {
		c.serves = kversion.FromApiVersionsResponse(versions)
		b.Release, b.serves = releaseOf(c.serves), c.serves
	}
	if metadata.ClusterID != nil {
		b.ClusterID = *metadata.ClusterID
	}
	for _, p := range metadata.Brokers {
		b.Peers = append(b.Peers, Peer{kafka.BrokerID(p.NodeID), hostPort(p.Host, p.Port)})
	}
	return b, nil
}

type release struct {
	version kafka.ProtocolVersion
	serves  *kversion.Versions
}

// releases returns those with ApiVersions, in order. Their tables are costly to build.
var releases = sync.OnceValue(func() (all []release) {
	for name := range strings.FieldsSeq("0.10.0 0.10.1 0.10.2 0.11.0 1.0 1.1 2.0 2.1 2.2 2.3 2.4 2.5 2.6 2.7 2.8 3.0 3.1 3.2 3.3 3.4 3.5 3.6 3.7 3.8 3.9") {
		version, _ := kafka.ParseProtocolVersion(name)
		all = append(all, release{version, apiversions.Of(version)})
	}
	return all
})

// releaseOf returns the oldest release that has every request version that a broker serves. That
// a request is missing proves nothing, since brokers hide some, depending on mode and listener.
func releaseOf(serves *kversion.Versions) kafka.ProtocolVersion {
	all := releases()
	newest := all[len(all)-1]
	for _, r := range all {
		covers := true
		serves.EachMaxKeyVersion(func(key, version int16) {
			if key == kmsg.OffsetFetch.Int16() { // the library dates version 2 to 0.11, but 0.10.2 has it
				return
			}
			if highest, ok := r.serves.LookupMaxKeyVersion(key); newest.serves.HasKey(key) && (!ok || highest < version) {
				covers = false
			}
		})
		if covers {
			return r.version
		}
	}
	return newest.version
}
