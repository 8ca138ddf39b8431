package brokerport

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/wire"
)

// A broker in ZooKeeper mode advertises the requests of KIP-848, but its coordinator knows only
// classic groups. Admin clients take UNSUPPORTED_VERSION as the sign to use DescribeGroups.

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
