package clusteradmin

import (
	"context"
	"fmt"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/security/clientconfig"
	"github.com/zkcontroller/zkcontroller/internal/tools/doctor"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// ProbeEndpoint checks that address accepts a TCP connection.
func ProbeEndpoint(ctx context.Context, address string) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err == nil {
		_ = conn.Close() // nothing was sent
	}
	return err
}

// ProbingClient returns a client that logs in to single brokers, or nil without --command-config.
func ProbingClient(settings clientconfig.Config) *doctor.Client {
	if settings.File == "" {
		return nil
	}
	return &doctor.Client{File: settings.File, Protocol: settings.Protocol, Ask: func(ctx context.Context, address string) error {
		client, err := NewClient(address, time.Minute, settings)
		if err != nil {
			return err
		}
		defer client.Close()
		req := kmsg.NewPtrMetadataRequest()
		req.Topics = []kmsg.MetadataRequestTopic{}
		resp, err := req.RequestWith(ctx, client.SeedBrokers()[0])
		switch e := settings.Explain(err); {
		case e != nil:
			return e
		case err == nil && len(resp.Brokers) == 0:
			return doctor.ErrNoMetadata
		}
		return err
	}}
}

// addProbes lists the brokers that do not serve client, which may be nil, as problems.
func (s *Status) addProbes(ctx context.Context, client *doctor.Client, brokers []kafka.Broker) {
	failures := client.AskEach(ctx, brokers)
	for _, b := range s.Brokers {
		if err := failures[b.ID]; err == doctor.ErrNoMetadata {
			s.addRefusing(fmt.Sprintf("broker %d", b.ID))
		} else if err != nil {
			s.Problems = append(s.Problems, fmt.Sprintf("broker %d: %v", b.ID, err))
		}
	}
}

func (s *Status) addRefusing(broker string) {
	s.Problems = append(s.Problems, fmt.Sprintf("%s: %v; if it has an authorizer, %s", broker, doctor.ErrNoMetadata, doctor.AllowController))
}
