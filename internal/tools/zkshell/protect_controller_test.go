package zkshell

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const mayErase = "may keep held-0 offline"

// "doctor" advises this deletion for a controlling broker that has lost its registration.
func TestControllerWithoutRegistrationIsNotRun(t *testing.T) {
	for controller, refusal := range map[kafka.BrokerID]string{1000: mayErase, 12: ""} {
		g := treetest.Healthy()
		g.Controller(controller)
		g.Delete(zkpaths.BrokerPath(12))
		g.Topic("held", treetest.IDs{11, 12})
		g.State("held", 0, kafka.NoLeader, 11)
		write(t, serve(t, g.Tree), remove(zkpaths.Controller), refusal)
	}
}

func TestElectionWhileAnISRIsEmpty(t *testing.T) {
	type configs = map[string]string
	for name, c := range map[string]struct {
		unclean configs // by the path below /config
		refusal string
	}{
		"no unclean elections":  {nil, ""},
		"the topic allows them": {configs{"topics/held": "true"}, mayErase},
		"the cluster does":      {configs{"brokers/<default>": "true"}, mayErase},
		"one broker does":       {configs{"brokers/13": "true"}, mayErase},
		"the topic opts out":    {configs{"brokers/<default>": "true", "topics/held": "false"}, ""},
		"another topic does":    {configs{"topics/pay": "true"}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			g := treetest.Healthy()
			g.Controller(1000)
			g.Topic("held", treetest.IDs{11, 12})
			g.State("held", 0, kafka.NoLeader)
			for entity, value := range c.unclean {
				g.Set("/config/"+entity, []byte(`{"version":1,"config":{"unclean.leader.election.enable":"`+value+`"}}`))
			}
			s := serve(t, g.Tree)
			write(t, s, remove(zkpaths.Controller), c.refusal)
			if c.refusal != "" {
				write(t, s, forced(remove(zkpaths.Controller)), "")
			}
		})
	}
}
