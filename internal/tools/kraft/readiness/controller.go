package readiness

import (
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/inspect/phase"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const (
	// safeEpoch is a controller epoch that the elections of a quorum are unlikely to reach.
	safeEpoch = 100
	// unusedProducerID is above all ids of a cluster that began at 0: each block of
	// 1000 takes one of a znode's 2³¹ versions.
	unusedProducerID = 10_000_000_000_000
)

func findMigrationLeftOver(l *look) {
	l.needs(zkpaths.Migration, zkpaths.Controller)
	m := l.c.Migration
	if m.Payload.MetadataOffset <= 0 || l.kraftInCharge() || slices.Contains(l.unreadable, zkpaths.Controller) {
		return
	}
	if l.garbled(zkpaths.Controller) {
		l.omit("%s is unusable, so the migration may be running", zkpaths.Controller)
		return
	}
	has := fmt.Sprintf("offset %d of KRaft controller %d", m.Payload.MetadataOffset, m.Payload.KRaftController)
	if l.phase == phase.Split {
		l.addNode(zkpaths.Migration, m.Stat, has, "that controller is running but has lost /controller, so its changes do not reach ZooKeeper").
			advise("the migration should go on", "restart the active KRaft controller; it claims the role again").
			advise("you are rolling back", "stop all KRaft controllers, then check again")
		return
	}
	l.addNode(zkpaths.Migration, m.Stat, has, "a new quorum would skip the copy and DELETE EVERY TOPIC, configuration and quota").
		repair("that migration was rolled back", "delete the node before any KRaft controller starts", l.delete(zkpaths.Migration, m.Stat))
}

func findMigrationNull(l *look) {
	l.needs(zkpaths.Migration)
	if m := l.c.Migration; l.garbled(zkpaths.Migration) {
		l.replaces(zkpaths.Migration, payloadFindings...)
		l.addNode(zkpaths.Migration, m.Stat, unusable(m.Size), neverBegins).
			repair(beforeTheCopy, "delete the node; zookeeper-security-migration.sh leaves an empty one behind", l.delete(zkpaths.Migration, m.Stat))
	}
}

func unusable(size int32) string {
	if size == 0 {
		return "no data"
	}
	return "a payload that Kafka cannot decode"
}

func findKRaftControllerLeftOver(l *look) {
	l.needs(zkpaths.Migration, zkpaths.Controller)
	if l.over {
		l.omit("ZooKeeper does not show whether the KRaft controllers are running; if you have not finalized the migration, they are down or stuck, so ask kafka-metadata-quorum.sh")
		return
	}
	if !l.kraftInCharge() || l.phase == phase.DualWrite || !l.lasts(zkpaths.Controller) {
		return
	}
	var commands []string
	if l.c.Migration.Status != zkmeta.Missing { // first, since it fails if the quorum has resumed writing
		commands = append(commands, l.delete(zkpaths.Migration, l.c.Migration.Stat))
	}
	if epoch, highest := l.c.ControllerEpoch, l.highestStateEpoch(); epoch.Status == zkmeta.Present && epoch.Payload < highest {
		commands = append(commands, l.set(zkpaths.ControllerEpoch, epoch.Stat, fmt.Sprint(highest)))
	}
	node := l.c.Controller
	d := l.addNode(zkpaths.Controller, node.Stat, fmt.Sprintf("KRaft controller %d at epoch %d", node.Payload.Broker, node.Payload.KRaftEpoch),
		"there is no sign that it writes, and neither a broker nor a newly formatted quorum can take the role").
		advise("the migration is finalized, or is copying right now", "change nothing")
	if l.copied() {
		d.advise("the quorum was formatted after the copy", "stop it; running or restarting it can DELETE EVERY TOPIC")
	}
	if l.phase == phase.HalfCleared {
		d.advise("that quorum is running", "stop it; /migration was deleted, so its changes do not reach ZooKeeper, even after a restart")
	} else {
		d.advise("that quorum still has its metadata log", "read its errors, repair the other findings and restart it; do not format it")
	}
	d.repair("that quorum is stopped for good and no broker is in KRaft mode",
		"let a broker become controller before a new quorum starts; metadata that only KRaft has is lost", append(commands, l.delete(zkpaths.Controller, node.Stat))...)
}

func findEpochMissing(l *look) {
	if l.c.ControllerEpoch.Status == zkmeta.Missing {
		do := "create it above the epoch of every partition state"
		if !l.kraftInCharge() {
			do += ", and elect a new controller"
		}
		l.add(zkpaths.ControllerEpoch, "the node is missing; "+neverBegins).
			repair("", do,
				l.write("create", zkpaths.ControllerEpoch, fmt.Sprint(int64(l.highestStateEpoch())+1)), l.newElection()).
			advise("brokers then answer STALE_CONTROLLER_EPOCH", "they have seen a higher epoch: write the one in their state-change.log")
	}
}

func findLowEpoch(l *look) {
	l.needs(zkpaths.ControllerEpoch)
	if epoch := l.c.ControllerEpoch; epoch.Status == zkmeta.Present && epoch.Payload < safeEpoch && !l.over {
		l.addNode(zkpaths.ControllerEpoch, epoch.Stat, fmt.Sprint("epoch ", epoch.Payload),
			"KRaft writes its own epoch into partition states, and after a rollback Kafka elects no leader where that is higher").
			advise("you roll back", "stop the KRaft controllers and run this check; it prints the commands, and raises the epoch in them if necessary")
	}
}

func findInvalidBrokerID(l *look) {
	l.needs(zkpaths.BrokerIDs)
	for _, name := range l.c.Children[zkpaths.BrokerIDs] {
		if _, ok := zkpaths.ParseBrokerID(name); !ok {
			path := zkpaths.BrokerIDs + "/" + name
			l.add(path, "%q is not a broker id; %s", name, neverBegins).repair("", "delete the node", l.write("delete", path))
		}
	}
}

func findRequestLeftOver(l *look) {
	check := func(path string, status zkmeta.Status, stat zkpaths.Stat) {
		if status != zkmeta.Missing && l.lasts(path) {
			l.addNode(path, stat, "a request", "KRaft ignores it, and after a rollback it is carried out, however old it is").
				advise("the controller is working on it", "wait until the node is gone").repair("it is left over", "delete it", l.delete(path, stat))
		}
	}
	check(zkpaths.ReassignPartitions, l.c.Reassignments.Status, l.c.Reassignments.Stat)
	check(zkpaths.PreferredElection, l.c.Elections.Status, l.c.Elections.Stat)
}

func findProducerIDsMalformed(l *look) {
	l.needs(zkpaths.ProducerIDBlock)
	z, _ := l.raw.Get(zkpaths.ProducerIDBlock)
	// Kafka accepts null data but not empty data. Exports without stats do not tell them apart.
	if _, ok, _ := zkpaths.DecodeProducerBlock(z.Data); ok || z.Data == nil || len(z.Data) == 0 && !l.hasStats {
		return
	}
	block := zkpaths.ProducerBlock{Start: unusedProducerID, End: unusedProducerID + zkpaths.ProducerBlockSize - 1}
	l.addNode(z.Path, z.Stat, "no usable block of producer ids", diesInCopy).
		repair("the ids were never raised by hand", "write a block above all that Kafka can have given out", l.set(z.Path, z.Stat, string(zkpaths.EncodeProducerBlock(block)))).
		advise("they were", "write a block above the last one in the controller's log")
}
