package transition

import "github.com/zkcontroller/zkcontroller/kafka"

// States says where one partition and its replicas are in a controller's state machines, by Kafka's names.
type States struct {
	ControllerEpoch int32
	Partition       string
	Replicas        map[kafka.BrokerID]string
}
