package wire

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// appendAnswer is resp.AppendTo, except for a DescribeConfigs response with too long a string, such as a
// setting that was written to its znode. Kafka then fails every resource of the request, and keeps the connection.
func (p *peer) appendAnswer(dst []byte, resp kmsg.Response) []byte {
	out := resp.AppendTo(dst)
	described, ok := resp.(*kmsg.DescribeConfigsResponse)
	if out != nil || !ok {
		return out
	}
	p.s.o.Log.Warn("DescribeConfigs fails: a setting has more than 32767 bytes, which Kafka's protocol cannot carry")
	failed := kmsg.DescribeConfigsResponse{Version: described.Version, ThrottleMillis: described.ThrottleMillis}
	for _, r := range described.Resources {
		failed.Resources = append(failed.Resources, kmsg.DescribeConfigsResponseResource{
			ResourceType: r.ResourceType, ResourceName: r.ResourceName, ErrorCode: int16(kafka.UnknownServerError),
			ErrorMessage: new("The server experienced an unexpected error when processing the request."),
		})
	}
	return failed.AppendTo(dst)
}
