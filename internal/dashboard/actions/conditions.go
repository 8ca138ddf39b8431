package actions

import (
	"fmt"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// These are the conditions that end the steps of the stories. They are polled, so each must stay true
// until the next step begins.

func when(there bool, format string, args ...any) (string, error) {
	if !there {
		return "", nil
	}
	return fmt.Sprintf(format, args...), nil
}

func seeCreated(w view) (string, error) {
	return when(w.inSync(w.assigned.Replicas...) && len(w.hosted) == len(w.assigned.Replicas),
		"Broker %d leads %s, and the ISR is %s.", w.state.Leader, w.tp, w.isr())
}

func seeWritten(w view) (string, error) {
	log := w.leaderLog()
	return when(w.inSync(w.assigned.Replicas...) && w.flows() && log.HighWatermark > 0,
		"Records reach broker %d and all of its ISR %s.", w.state.Leader, w.isr())
}

func seeDropped(w view) (string, error) {
	if !w.inSync(w.a, w.c) || w.leaderLog().HighWatermark <= w.log(w.b).End {
		return "", nil
	}
	report := w.report()
	return when(report != "", "The ISR is %s, and consumers get new records again. The leader's reason: %s.", w.isr(), report)
}

func seeAllBack(w view) (string, error) {
	return when(w.inSync(w.a, w.b, w.c) && w.flows(),
		"The ISR is %s again, and broker %d takes the producer's records.", w.isr(), w.state.Leader)
}

func seeNewLeader(w view) (string, error) {
	log := w.leaderLog()
	return when(!w.alive[w.a] && w.inSync(w.b, w.c) && log.HighWatermark > log.EpochStart,
		"Broker %d leads in leader epoch %d, which began at offset %d. The ISR is %s, and the producer writes again.",
		w.state.Leader, w.state.LeaderEpoch, log.EpochStart, w.isr())
}

func seeRefusals(w view) (string, error) {
	return when(w.inSync(w.a) && w.load.Failed > w.before.Failed && strings.HasPrefix(w.load.LastError, "NOT_ENOUGH_REPLICAS"),
		"The ISR is only %s, and the leader answers the producer with NOT_ENOUGH_REPLICAS.", w.isr())
}

func seeAdding(w view) (string, error) {
	_, hasReplica := w.hosted[w.c]
	return when(w.moving && len(w.assigned.Replicas) == castSize && hasReplica && w.inSync(w.a, w.b),
		"The replicas are %s, but the ISR is only %s, because broker %d has not copied the log yet.",
		humanize.BrokerList(w.assigned.Replicas), w.isr(), w.c)
}

func seeMoved(w view) (string, error) {
	_, stays := w.hosted[w.a]
	return when(!w.moving && len(w.assigned.Replicas) == 2 && w.inSync(w.b, w.c) && !stays,
		"The replicas are %s, and broker %d leads. Broker %d has deleted its copy.",
		humanize.BrokerList(w.assigned.Replicas), w.state.Leader, w.a)
}

func seeFollowerDown(w view) (string, error) {
	return when(!w.alive[w.b] && w.inSync(w.a, w.c), "Broker %d is down. The ISR is %s, and broker %d still leads.", w.b, w.isr(), w.state.Leader)
}

func seeDeletionWaits(w view) (string, error) {
	return when(w.marked && w.partitions > 0 && len(w.hosted) == 0,
		"Brokers %d and %d have deleted their replicas. The topic's znode and its mark are still there, for broker %d.", w.a, w.c, w.b)
}

func seeDeleted(w view) (string, error) {
	return when(!w.remains && w.alive[w.b] && len(w.hosted) == 0, "Broker %d has deleted its replica, and the znodes of %s are gone.", w.b, w.tp.Topic)
}

func seeController(w view) (string, error) {
	return when(w.inSync(w.a, w.b, w.c) && w.controller != kafka.NoController,
		"Broker %d is the controller, in controller epoch %d. It has made broker %d the leader of %s.", w.controller, w.controllerEpoch, w.state.Leader, w.tp)
}

func seeSuccessor(w view) (string, error) {
	there := w.controller != kafka.NoController && w.controller != w.frozen.ID && w.controllerEpoch > w.frozenEpoch
	for _, epoch := range w.known {
		there = there && epoch == w.controllerEpoch
	}
	return when(there, "Broker %d is the controller, in controller epoch %d. Broker %d still takes itself for the controller of epoch %d.",
		w.controller, w.controllerEpoch, w.frozen.ID, w.frozenEpoch)
}

func seeFenced(w view) (string, error) {
	select {
	case code := <-w.answer:
		if code != kafka.NotController || w.partitions != 1 {
			return "", fmt.Errorf("the old controller answered %s, and the topic has %d partitions; leave the story and begin it again", code, w.partitions)
		}
		return when(true, "ZooKeeper refused the write of broker %d: it was made for controller epoch %d, and the epoch is %d. The broker answered %s and resigned. %s still has 1 partition.",
			w.frozen.ID, w.frozenEpoch, w.controllerEpoch, code, w.tp.Topic)
	default:
		return "", nil
	}
}
