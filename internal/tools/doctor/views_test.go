package doctor

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestTopicIDThatTheLogsRefuseIsNotRestored(t *testing.T) {
	g, o := healthy(), Options{}
	g.identify("pay", someID)
	g.identify("log", kafka.TopicID{8}.String())
	answerScenario{brokers: func(a answers) {
		a.views(func(v *brokermeta.View) { v.TopicIDs["log"], v.OtherID = kafka.TopicID{9}, []string{"log"} }, 11, 12, 13)
	}}.stage(g, &o)
	expectText(t, mustCheck(t, g.Tree, o), "The id in the brokers' metadata is not that of their logs", "!zk set "+logPath)
}
