package brokerport

import (
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/consumergroup"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/groups"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// consumerProtocol returns the settings of the group protocol of KIP-848, or nil if it is off.
func (p *Port) consumerProtocol() *consumergroup.Config {
	if o := p.node.Options(); o.Logs != nil && o.Groups != nil {
		return o.Groups.Consumer
	}
	return nil
}

// askForConsumers finds out whether a group has members of the consumer protocol, which the answer to a JoinGroup
// cannot say. The result is set before the coordinator serves the caller's next request.
func (p *Port) askForConsumers(group string) *atomic.Bool {
	has := new(atomic.Bool)
	if p.consumerProtocol() != nil {
		p.node.Coordinate(groups.Request{Request: &kmsg.ConsumerGroupDescribeRequest{Groups: []string{group}}, Reply: func(resp kmsg.Response) {
			has.Store(len(resp.(*kmsg.ConsumerGroupDescribeResponse).Groups[0].Members) > 0)
		}})
	}
	return has
}

// While the protocol is off, a broker advertises its requests and refuses them, as Kafka does in
// ZooKeeper mode. Admin clients take UNSUPPORTED_VERSION as the sign to use DescribeGroups.

func (l *Listener) consumerGroupHeartbeat(r *wire.Request, req *kmsg.ConsumerGroupHeartbeatRequest) {
	tooOld := ""
	if version := l.node.Options().Version; version.Less(consumergroup.Since) {
		tooOld = "; that also needs Kafka 3.7 or later (--profile 3.9), and the brokers' protocol version is " + version.String()
	}
	l.warnOnce(r.ClientID, "cannot join group %.255q with group.protocol=consumer, which is off; set group.protocol=classic, or start dev or a fixture with %s=%s "+
		"(Go: zktest.ConsumerProtocol(), Python: consumer_protocol=True, Java: consumerProtocol = true)%s",
		req.Group, consumergroup.ProtocolsKey, consumergroup.BothProtocols, tooOld)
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
