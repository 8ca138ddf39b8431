package brokerport

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/ports/endpoint"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// remainingConfigs is the set of resources that are left to the KRaft controller.
type remainingConfigs map[endpoint.ConfigResource]bool

func (r remainingConfigs) has(kind kmsg.ConfigResourceType, name string) bool {
	return r[endpoint.ConfigResource{Type: kind, Name: name}]
}

// preprocess returns the broker's part of a change, as in Kafka's ConfigAdminManager: it sets log
// levels, validates broker configurations, and adds what must be forwarded to remaining.
func (p *Port) preprocess(remaining remainingConfigs) endpoint.Alter {
	one := func(c endpoint.ConfigChange, validateOnly bool) error {
		switch c.Type {
		case kmsg.ConfigResourceTypeTopic, kmsg.ConfigResourceTypeClientMetrics:
		case kmsg.ConfigResourceTypeBroker:
			if err := checkBrokerName(p.node.ID(), c.Name); c.Name != "" && err != nil {
				return err
			}
			if _, err := c.Apply(map[string]string{}, p.brokerKeys()); err != nil {
				return err
			}
		default:
			_, err := p.beginChange(c, validateOnly) // no other type is stored
			return err
		}
		remaining[c.ConfigResource] = true
		return apierror.New(kafka.UnknownServerError, "the KRaft controller returned no result") // until merge replaces it
	}
	return func(_ context.Context, changes []endpoint.ConfigChange, validateOnly bool) []error {
		return slicesx.Map(changes, func(c endpoint.ConfigChange) error { return one(c, validateOnly) })
	}
}

// merge replaces rows of local by the forwarded rows for the same resources, and returns local.
func merge[Row any](local, forwarded []Row, resource func(Row) endpoint.ConfigResource) []Row {
	index := make(map[endpoint.ConfigResource]int, len(local))
	for i, row := range local {
		index[resource(row)] = i
	}
	for _, row := range forwarded {
		if i, ok := index[resource(row)]; ok {
			local[i] = row
		}
	}
	return local
}

func (p *Port) forwardIncrementalAlterConfigs(ctx context.Context, r *wire.Request, req *kmsg.IncrementalAlterConfigsRequest) (kmsg.Response, error) {
	remaining := remainingConfigs{}
	resp, err := endpoint.AnswerIncrementalAlterConfigs(ctx, req, p.preprocess(remaining))
	if err != nil || len(remaining) == 0 {
		return resp, err
	}
	rest := *req
	rest.Resources = slices.DeleteFunc(slices.Clone(req.Resources), func(c kmsg.IncrementalAlterConfigsRequestResource) bool {
		return !remaining.has(c.ResourceType, c.ResourceName)
	})
	forwarded, err := p.forward(ctx, r, &rest)
	if err != nil {
		return nil, err
	}
	all := forwarded.(*kmsg.IncrementalAlterConfigsResponse)
	all.Resources = merge(resp.(*kmsg.IncrementalAlterConfigsResponse).Resources, all.Resources, func(c kmsg.IncrementalAlterConfigsResponseResource) endpoint.ConfigResource {
		return endpoint.ConfigResource{Type: c.ResourceType, Name: c.ResourceName}
	})
	return all, nil
}

func (p *Port) forwardAlterConfigs(ctx context.Context, r *wire.Request, req *kmsg.AlterConfigsRequest) (kmsg.Response, error) {
	remaining := remainingConfigs{}
	resp, err := endpoint.AnswerAlterConfigs(ctx, req, p.preprocess(remaining))
	if err != nil || len(remaining) == 0 {
		return resp, err
	}
	rest := *req
	rest.Resources = slices.DeleteFunc(slices.Clone(req.Resources), func(c kmsg.AlterConfigsRequestResource) bool {
		return !remaining.has(c.ResourceType, c.ResourceName)
	})
	forwarded, err := p.forward(ctx, r, &rest)
	if err != nil {
		return nil, err
	}
	all := forwarded.(*kmsg.AlterConfigsResponse)
	all.Resources = merge(resp.(*kmsg.AlterConfigsResponse).Resources, all.Resources, func(c kmsg.AlterConfigsResponseResource) endpoint.ConfigResource {
		return endpoint.ConfigResource{Type: c.ResourceType, Name: c.ResourceName}
	})
	return all, nil
}
