package remedies

import (
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// lookalikes give the finding of another trouble, and make true an alternative that this one leaves false.
var lookalikes = []trouble{
	{name: "an edited state makes a leader look cut off", findings: "isolated-broker", replicas: "da", probe: true, cause: func(s scene) {
		s.editState(func(l *kafka.Leadership) { l.ISR = s.ids("d") })
		s.remove(zkpaths.Controller)
		s.settle()
	}},
	stuckFollower,
}
