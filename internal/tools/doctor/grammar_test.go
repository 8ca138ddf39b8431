package doctor

import (
	"fmt"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestSentencesFitTheNumberOfTheirObjects(t *testing.T) {
	threeTopics := func(g tree) {
		for _, name := range []string{"a.b.c", "a.b_c", "a_b_c"} {
			g.Topic(name, ids{11, 12})
			g.identify(name, someID)
		}
	}
	allDown := func(isr ...kafka.BrokerID) func(tree) {
		return func(g tree) {
			g.Delete(zkpaths.TopicPath("pay"))
			g.State("log", 0, -1, isr...)
			g.State("log", 1, -1, 11)
			for _, id := range (ids{11, 12, 13}) {
				g.Delete(zkpaths.BrokerPath(id))
			}
		}
	}
	for want, change := range map[string]func(tree){
		"the request names 16 partitions of gone, which the cluster does not have": func(g tree) {
			var entries []string
			for n := range 16 {
				entries = append(entries, fmt.Sprintf(`{"topic":"gone","partition":%d,"replicas":[11]}`, 2*n))
			}
			g.text(request, `{"version":1,"partitions":[`+strings.Join(entries, ",")+`]}`)
		},
		"broker 14, broker 15: not registered, with replicas of 1 partition: far-0": func(g tree) {
			g.Topic("far", ids{11, 14, 15})
		},
		"broker 11 can come back with its disks, start it":                  allDown(11),
		"broker 11 or 12 can come back with its disks, start each that can": allDown(11, 12),
		"a.b.c, a.b_c and a_b_c differ only":                                threeTopics,
		"a.b.c, a.b_c and a_b_c have the same topic id":                     threeTopics,
		"take out flush.ms, take out segment.bytes and take out segment.ms": func(g tree) {
			g.text("/config/topics/log", `{"version":1,"config":{"flush.ms":"x","segment.bytes":"x","segment.ms":"x"}}`)
		},
	} {
		t.Run(want, func(t *testing.T) {
			g := healthy()
			change(g)
			text := printed(t, mustCheck(t, g.Tree, Options{}), false)
			if !strings.Contains(strings.Join(strings.Fields(text), " "), want) {
				t.Errorf("got:\n%s", text)
			}
		})
	}
}
