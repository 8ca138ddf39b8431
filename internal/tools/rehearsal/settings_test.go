package rehearsal

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/releases"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestBotchedUpgrade(t *testing.T) {
	upgraded13 := func(protocol string) Options {
		return asked(static(releases.KafkaOnlyKey, "1", 11, 12, 13, 14), static(versionKey, "2.8-IV1", 11, 12, 14), static(versionKey, protocol, 13),
			func(c *brokermeta.Cluster) {
				for _, id := range (ids{11, 12, 14}) {
					c.Broker(id).Release = kafka.V2_8IV1
				}
			})
	}
	const tooNew, differ = " protocol-too-new broker 13: speaks protocol 3.9", "warning settings-differ " + versionKey
	found(t, run(t, given(), Failover{}, upgraded13("3.9-IV0")), "error"+tooNew, differ)
	found(t, run(t, given(), Restart{ids{12, 13}}, upgraded13("3.9-IV0")), "error"+tooNew, differ)
	found(t, run(t, given(), Restart{ids{13}}, upgraded13("3.9-IV0")), "warning"+tooNew, differ)
	found(t, run(t, given(), Failover{}, upgraded13("2.8")))
}

func TestProtocolVersionOfKRaftBrokerIsIgnored(t *testing.T) {
	found(t, run(t, given(), Stop{ids{12}}, asked(static(versionKey, "3.6", 11, 12, 13), static("process.roles", "broker", 14))))
}
