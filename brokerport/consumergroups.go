package brokerport

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/private"
	"github.com/zkcontroller/zkcontroller/internal/rules/consumergroup"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/wire"
)

// consumerProtocol returns the settings of the group protocol of KIP-848, or nil if it is off.
func (p *Port) consumerProtocol() *consumergroup.Config {
	if o := p.node.Options(); o.Logs != nil && o.Groups != nil {
		return private.Open(&o.Groups.Private).Consumer
	}
	return nil
}

// While the protocol is off, a broker advertises its requests and refuses them, as Kafka does in
// ZooKeeper mode. Admin clients take UNSUPPORTED_VERSION as the sign to use DescribeGroups.

func (l *Listener) consumerGroupHeartbeat(r *wire.Request, req *kmsg.ConsumerGroupHeartbeatRequest) {
	l.warnOnce(r.ClientID, "cannot join group %.255q with group.protocol=consumer, which needs Kafka 4; set group.protocol=classic", req.Group)
	resp := req.ResponseKind().(*kmsg.ConsumerGroupHeartbeatResponse)
	resp.ErrorCode = int16(kafka.UnsupportedVersion)
	r.Reply(resp)
}

func (l *Listener) consumerGroupDescribe(r *wire.Request, req *kmsg.ConsumerGroupDescribeRequest) {
	resp := req.ResponseKind().(*kmsg.ConsumerGroupDescribeResponse)
	for _, id := range req.Groups {
		group := kmsg.NewConsumerGroupDescribeResponseGroup()
		group.Group, group.ErrorCode = id, int16(kafka.UnsupportedVersion)
		resp.Groups = append(resp.Groups, group)
	}
	r.Reply(resp)
}
