package nodes

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/node/nodenet"
	"github.com/zkcontroller/zkcontroller/internal/ports/brokerport"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// An old broker counts the registered controller as the third broker, and assigns it a replica.
func TestTopicOnFirstUseGetsABrokerThatStoppedBeforeTheTakeover(t *testing.T) {
	withRunRig(t, func(r runRig) {
		settings := brokerport.Settings{"default.replication.factor": "3", "auto.create.topics.enable": "true"}
		r.startBroker(1, "2.6", settings, asCandidate)
		r.untilHolder(1)
		r.startBroker(2, "2.6", settings)
		stop := r.startBroker(3, "2.6", settings)
		r.write(zkpaths.Create, zkpaths.TopicPath("old"), `{"version":1,"partitions":{"0":[1,2,3]}}`)
		r.until("old has a leader", func() bool { return r.isLed("old") })
		stop()
		r.startController(900, registering, takingOver)
		r.untilHolder(900)
		time.Sleep(probeInterval)

		broker := must(zkpaths.DecodeBroker(1, r.node(zkpaths.BrokerPath(1)).Data))
		must(r.request(nodenet.Address(broker.Endpoints[0]), nil,
			&kmsg.MetadataRequest{Version: 4, AllowAutoTopicCreation: true, Topics: []kmsg.MetadataRequestTopic{{Topic: new("t")}}}))
		r.until("t has a leader", func() bool { return r.isLed("t") })
		replicas := must(zkpaths.DecodeTopic("t", r.node(zkpaths.TopicPath("t")).Data)).Partitions[0].Replicas
		if !slices.Equal(slices.Sorted(slices.Values(replicas)), []kafka.BrokerID{1, 2, 3}) {
			t.Errorf("t has the replicas %v, want 1, 2 and 3", replicas)
		}
	})
}
