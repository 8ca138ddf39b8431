package guide

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/phase"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/configs"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/readiness"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// The names of steps.
const (
	WriteFiles       = "write-files"
	StartControllers = "start-controllers"
	MigrateBroker    = "migrate-broker"
	KRaftBroker      = "kraft-broker"
	Finalize         = "finalize"
	Done             = "done"
	Wait             = "wait"   // the cluster gets on by itself
	Repair           = "repair" // it does not
)

// Step is what to do before asking again.
type Step struct {
	Name    string   `json:"step"`
	Says    string   `json:"says"`
	Actions []Action `json:"actions,omitempty"`
}

// Action is a command to run, or a file to start a server with. How servers are
// started differs too much between sites for a command.
type Action struct {
	Do     string          `json:"do"`
	Server *kafka.BrokerID `json:"server,omitempty"` // on whose host; nil for this one
	Run    string          `json:"run,omitempty"`
	File   string          `json:"file,omitempty"`
}

func step(name, format string, args ...any) *Step {
	return &Step{Name: name, Says: fmt.Sprintf(format, args...)}
}

func (s *Step) then(actions ...Action) *Step {
	s.Actions = append(s.Actions, actions...)
	return s
}

// next returns the first step that applies. Nothing restarts while anything else is wrong.
func (a *advisor) next() *Step {
	if a.Finished {
		return step(Done, "the migration is finished; nothing reads or writes this cluster's znodes any more, so use --bootstrap-server with other commands")
	}
	if !slices.Contains([]phase.Phase{phase.None, phase.Prepared, phase.Copying, phase.DualWrite, phase.Silent}, a.Phase) {
		return step(Repair, "%s", a.Phase.Meaning()).then(a.checkAction())
	}
	for _, find := range []func() *Step{a.controllerTrouble, a.brokerTrouble, a.checkErrors} {
		if s := find(); s != nil {
			return s
		}
	}
	if a.Phase == phase.None && a.o.Configs == nil {
		return step(WriteFiles, "write the files of the migration, then give their directory to --configs").then(Action{Do: "with your directories and controllers",
			Run: report.Command("kraft", "configs", "--server-properties", "BROKERS", "--controllers", "ID@HOST:PORT", "--metadata-dir", "DIR", "--out-dir", "migration")})
	}
	for _, b := range a.Brokers {
		dir := a.o.Configs
		if dir == nil || b.Mode == readiness.KRaftMode {
			continue
		}
		if dir.File(configs.BrokersMigrating, b.ID) == nil || dir.File(configs.BrokersKRaft, b.ID) == nil {
			return step(Repair, "%s lacks files of broker %d; run kraft configs again, with the files of all brokers", dir.Path, b.ID)
		}
	}
	zooKeeper, migrating := a.brokersIn(readiness.ZooKeeperMode), a.brokersIn(readiness.MigrationMode)
	switch {
	case !a.copied() && a.controllersIn(readiness.Down) != nil:
		return a.startControllers()
	case a.Phase == phase.None:
		return step(Wait, "the controllers have not created /migration yet; if this lasts, their logs say why they lack a leader or cannot use ZooKeeper")
	case zooKeeper != nil:
		return a.restartBroker(MigrateBroker, zooKeeper, configs.BrokersMigrating)
	case a.Phase == phase.Prepared:
		return step(Wait, "all brokers are in migration mode, so the copy begins once they have registered with the quorum; "+
			"if this lasts, the active controller's log names the broker that it waits for, and that broker's log says why")
	case migrating != nil:
		return a.restartBroker(KRaftBroker, migrating, configs.BrokersKRaft)
	case !a.MayFinalize:
		return step(Repair, "all brokers are in KRaft mode; remove the obstacles to finalizing")
	}
	return a.finalize()
}

func (a *advisor) copied() bool { return a.Phase == phase.DualWrite || a.Phase == phase.Silent }

func (a *advisor) controllerTrouble() *Step {
	down, final := a.controllersIn(readiness.Down), a.controllersIn(Final)
	zooKeeperLeft := len(a.zk.Brokers) > 0
	switch {
	case a.Phase == phase.Copying && down == nil:
		return step(Wait, "the controller is copying the metadata, and elects no leaders meanwhile; if this takes far longer than in kraft rehearse, read its log")
	case a.Phase == phase.Copying:
		return step(Repair, "%s: down during the copy, so the cluster may have no controller; repair what its log and the check name, then start it again", named("controller", down)).then(a.checkAction())
	case !a.copied() && final != nil:
		return step(Repair, "%s: running without the migration's settings, so the quorum waits, or has become a cluster of its own; stop all controllers and start them with their first files", named("controller", final)).
			then(a.checkAction())
	case a.allFinal() && zooKeeperLeft:
		// These brokers get no more requests from the controller, so waiting for replicas would not help.
		s := step(Repair, "the migration was finalized while brokers still use ZooKeeper; they no longer hear from the controller, and there is no rollback")
		for _, b := range a.zk.Brokers {
			s.then(a.install("restart", b.ID, configs.BrokersKRaft))
		}
		return s
	case final != nil && zooKeeperLeft:
		s := step(Repair, "%s: running with the final file while brokers still use ZooKeeper; as the leader, it would end the migration without them", named("controller", final))
		for _, id := range final {
			s.then(a.install("restart", id, configs.ControllersMigrating))
		}
		return s
	case a.copied() && down != nil:
		return step(Repair, "%s: down; start it with the file that it has, and do not format it", named("controller", down))
	case a.controllersIn(Unknown) != nil:
		return step(Repair, "%s: no answer that shows its mode; ask from a host that reaches the controllers' ports, with TLS stores that they accept if they need any", named("controller", a.controllersIn(Unknown)))
	case a.Phase == phase.Silent && final == nil && len(a.Controllers) > 0:
		return step(Repair, "the controllers run, but nothing is written to ZooKeeper; unless one has just restarted, read the active controller's log").then(a.checkAction())
	case a.copied() && len(a.Controllers) == 0:
		return step(Repair, "the controllers' addresses are unknown; give --configs, or --bootstrap-server with a broker that has controller.quorum.voters")
	}
	return nil
}

func (a *advisor) brokerTrouble() *Step {
	down, unknown, early := a.brokersIn(readiness.Down), a.brokersIn(Unknown), a.brokersIn(readiness.KRaftMode)
	switch cutOff := a.cutOffBrokers(); {
	case cutOff != nil:
		a.Findings = append(a.Findings, a.errors...) // they may name the missing login
		return step(Repair, "%s: cut off from the KRaft controller, although it writes to ZooKeeper. Unless the copy has just ended, this is an outage: clients get no or stale metadata. "+
			"The active controller's log says why; usually its file lacks the login or the stores for the inter-broker listener. Correct the controllers' files and restart them, or roll back",
			named("broker", cutOff))
	case unknown != nil:
		return step(Repair, "%s: mode not confirmed. Unless it is restarting, give --bootstrap-server with several brokers, and --command-config with a user who may describe the cluster and its configuration", named("broker", unknown))
	case early != nil && !a.copied():
		return step(Repair, "%s: in KRaft mode, but these znodes show no finished copy; make sure that --zookeeper is this cluster's", named("broker", early)).then(a.checkAction())
	case down != nil:
		return step(Repair, "%s: down; unless it is starting, start it with the file that it has. If it is gone for good, reassign its replicas and delete its files from --configs", named("broker", down)).
			then(a.waitAction(down[0]))
	case a.outOfSync() > 0:
		return step(Wait, "%s not fully in sync", humanize.Plural(a.outOfSync(), "partition is", "partitions are")).then(a.waitAction())
	}
	return nil
}

func (a *advisor) checkErrors() *Step {
	if len(a.errors) == 0 || a.Phase == phase.Silent {
		return nil
	}
	a.Findings = a.errors
	return step(Repair, "follow the remedies of these errors; --ignore hides one that you accept")
}

func (a *advisor) startControllers() *Step {
	if a.zk.ClusterID.Status != zkmeta.Present {
		return step(Repair, "/cluster/id is missing or unreadable, and the controllers must be formatted with it").then(a.checkAction())
	}
	s := step(StartControllers, "start the KRaft controllers; they wait for the brokers and change nothing yet")
	if a.Phase == phase.None {
		s.then(Action{Do: "back up ZooKeeper's data directory, and save the znodes", Run: a.command("snapshot", "save", "before-kraft.jsonl")})
	}
	for _, id := range a.controllersIn(readiness.Down) {
		start := a.install("start", id, configs.ControllersMigrating)
		do := fmt.Sprintf("copy the file below to the host of controller %d, and format its metadata directory, which must be empty", id)
		if a.Phase == phase.Prepared {
			do = fmt.Sprintf("unless controller %d has run before, copy the file below to its host and format its metadata directory", id)
		}
		format := report.Command("kafka-storage.sh", "format", "--cluster-id="+a.zk.ClusterID.Payload, "--config", cmp.Or(start.File, "FILE"))
		s.then(Action{Do: do, Server: &id, Run: strings.TrimPrefix(format, report.Command()+" ")}, start)
	}
	return s
}

// restartBroker picks one of ids. The ZooKeeper controller goes last, so that the role moves only once.
func (a *advisor) restartBroker(name string, ids []kafka.BrokerID, stage configs.Stage) *Step {
	id := ids[0]
	if len(ids) > 1 && id == a.zk.Controller.Payload.Broker {
		id = ids[1]
	}
	s := step(name, "restart broker %d in KRaft mode (%d of %d left)", id, len(ids), len(a.Brokers))
	if stage == configs.BrokersMigrating {
		s = step(name, "restart broker %d in migration mode (%d of %d left)", id, len(ids), len(a.Brokers))
	}
	s.then(Action{Do: "see what stopping it does", Run: a.command(slices.Concat([]string{"rehearse", "stop", humanize.Number(id)}, a.brokerFlags())...)})
	s.then(a.install("restart", id, stage))
	if !a.copied() && len(ids) == 1 {
		// wait would never end if the copy fails or the new controller cannot reach the brokers.
		s.Says += "; then the copy begins, and no leader is elected while it runs. Follow it with kraft status"
		return s
	}
	return s.then(a.waitAction(id))
}

// finalize picks the active controller last, so that the quorum elects only once.
func (a *advisor) finalize() *Step {
	left := slicesx.Filter(a.Controllers, func(c Controller) bool { return c.Mode == readiness.MigrationMode })
	c := left[0]
	if c.Active && len(left) > 1 {
		c = left[1]
	}
	s := step(Finalize, "when you trust the cluster in KRaft mode, restart controller %d without ZooKeeper (%d of %d left); THIS CANNOT BE UNDONE", c.ID, len(left), len(a.Controllers))
	return s.then(a.install("restart", c.ID, configs.ControllersFinal))
}

func (a *advisor) install(verb string, id kafka.BrokerID, stage configs.Stage) Action {
	if dir := a.o.Configs; dir != nil && dir.File(stage, id) != nil {
		return Action{Do: fmt.Sprintf("%s %s %d with this file", verb, stage.Server(), id), Server: &id, File: dir.File(stage, id).Path}
	}
	return Action{Do: fmt.Sprintf("%s %s %d with a file like those that kraft configs writes to %s", verb, stage.Server(), id, stage), Server: &id}
}

// command returns a command line that reads the same ZooKeeper.
func (a *advisor) command(words ...string) string {
	return report.Command(slices.Concat(words, a.o.Check.Connect)...)
}

func (a *advisor) checkAction() Action {
	words := []string{"kraft", "check"}
	if dir := a.o.Configs; dir != nil {
		words = append(words, "--server-properties", configs.BrokersMigrating.Dir(dir.Path), "--controller-properties", configs.ControllersMigrating.Dir(dir.Path))
	}
	return Action{Do: "check the cluster and the files", Run: a.command(append(words, a.brokerFlags()...)...)}
}

// waitAction asks the brokers, because those in KRaft mode are not in ZooKeeper.
func (a *advisor) waitAction(broker ...kafka.BrokerID) Action {
	words := []string{"wait"}
	for _, id := range broker {
		words = append(words, "--broker", humanize.Number(id))
	}
	flags := a.brokerFlags()
	if flags == nil {
		flags = a.o.Check.Connect
	}
	return Action{Do: "wait until the replicas are in sync", Run: report.Command(append(words, flags...)...)}
}

// brokerFlags leads a command to the brokers, or is nil. It names several, since one of them may be restarting.
func (a *advisor) brokerFlags() []string {
	servers := slices.Clone(a.o.Client.Bootstrap)
	for _, b := range a.Brokers {
		if b.Address != "" && len(servers) < 3 && !slices.Contains(servers, b.Address) {
			servers = append(servers, b.Address)
		}
	}
	if len(servers) == 0 {
		return nil
	}
	flags := []string{"--bootstrap-server", strings.Join(servers, ",")}
	if file := a.o.Client.Config.File; file != "" {
		flags = append(flags, "--command-config", file)
	}
	return flags
}
