package doctor

import (
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/releases"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// upgrade gives some brokers Kafka 3.9 and the others an old release, all without inter.broker.protocol.version.
func (a answers) upgrade(from kafka.ProtocolVersion, upgraded ...kafka.BrokerID) {
	for i := range a.Brokers {
		b := &a.Brokers[i]
		if !slices.Contains(upgraded, b.ID) {
			b.Release = from
		}
		b.Settings.Value[releases.KafkaOnlyKey] = brokermeta.Setting{Value: "1", Source: brokermeta.FromDefault}
		b.Settings.Value[releases.VersionKey] = brokermeta.Setting{Value: b.Release.String(), Source: brokermeta.FromDefault}
	}
}

// The symptoms are those of Kafka 2.8.2 beside 3.9.1.
func TestBotchedUpgradeIsTheFirstStep(t *testing.T) {
	const pin = "set inter.broker.protocol.version=2.8 on broker 13 and restart it; elect no controller before that; then run doctor again"
	controls := func(g tree) { g.lag13(); g.Controller(13) }
	for _, s := range []answerScenario{
		{name: "it cannot fetch", znodes: tree.lag13, brokers: func(answers) {}},
		{name: "it is the controller", znodes: controls, brokers: func(a answers) {
			a.Broker(11).Leaders.Value[parsed("log-0")] = kafka.UnknownTopicOrPartition
		}},
		{name: "an old broker has restarted", znodes: controls, brokers: func(a answers) { a.Broker(11).NoMetadata = true }},
	} {
		t.Run(s.name, func(t *testing.T) {
			g, o, symptoms := healthy(), Options{}, s.brokers
			s.brokers = func(a answers) { a.upgrade(kafka.V2_8IV1, 13); symptoms(a) }
			s.stage(g, &o)
			r := mustCheck(t, g.Tree, o)
			first := r.Findings[r.Plan[0].Index]
			if first.Name != "protocol-too-new" || len(first.Remedy) != 1 || first.Remedy[0].Do != pin {
				t.Fatalf("the first step is %+v", first)
			}
			step := first.Remedy[0]
			restarts := len(step.Actions) == 2 && step.Actions[0].Kind == report.StopBroker && slices.Equal(step.Actions[1].Brokers, ids{13})
			if !restarts || !step.Course.Rerun {
				t.Errorf("the step is %+v", step.Course)
			}
		})
	}
}

func TestPinWarnsOfTheFormatOfOffsetsOnlyBefore23(t *testing.T) {
	for release, want := range map[kafka.ProtocolVersion]bool{kafka.V2_2IV0: true, kafka.V2_3IV0: false} {
		do := PinProtocol(releases.Mismatch{Oldest: releases.Group[kafka.ProtocolVersion]{Value: release, Brokers: ids{1}}})
		if strings.Contains(do, "upgrade broker 1 instead") != want {
			t.Errorf("%v: %s", release, do)
		}
	}
}
