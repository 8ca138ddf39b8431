package dynconfig

import (
	"maps"
	"slices"
	"strconv"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/settings"
	"github.com/zkcontroller/zkcontroller/internal/rules/setting"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// fileWith returns a broker's file that has only this setting.
func fileWith(allowed bool) map[string]string {
	return map[string]string{setting.UncleanKey: strconv.FormatBool(allowed)}
}

// uncleanVotes decides whether a dedicated controller may make an unclean election for a topic that has no
// unclean.leader.election.enable of its own. It counts the brokers' settings in one term.
//
// Kafka's controller takes the default from its broker. A dedicated one has none, so it works out what each broker would
// apply (setting.UncleanForAll). An unclean election cannot be undone, so none rests on an old value:
//
//   - The dynamic values are read for each election that depends on them. A notification only causes another attempt.
//   - A broker's file can change with each start. Until a Clearance has it for the present registration, it counts
//     as false.
//   - A broker that is down keeps its vote while it has a replica. Otherwise restarting the one broker that forbids
//     unclean elections would allow them.
type uncleanVotes struct {
	state    *statemachine.Context
	damage   *problem.Damage
	problems *problem.Reporter

	prevented bool // an election was left out, and the brokers have not allowed it since
}

// newUncleanVotes returns the uncleanVotes of a new term.
func newUncleanVotes(state *statemachine.Context, damaged *problem.Damage, problems *problem.Reporter) *uncleanVotes {
	return &uncleanVotes{state: state, damage: damaged, problems: problems}
}

// uncleanBallot is one count of the votes. The caller makes its Reads.
type uncleanBallot struct {
	// Reads are the dynamic settings of all brokers, of the controller's id, and of each voter.
	Reads    []zkpaths.Read
	voters   []kafka.BrokerID
	settings settings.Unclean
}

// NewBallot returns a ballot among the brokers that are registered or have a replica.
func (v *uncleanVotes) NewBallot(s settings.Unclean) uncleanBallot {
	ids := map[kafka.BrokerID]bool{}
	for _, id := range v.state.BrokerIDs() {
		ids[id] = true
	}
	v.state.EachPartition(func(p *statemachine.Partition) {
		for _, id := range p.Assignment.Replicas {
			if !ids[id] {
				ids[id] = true
			}
		}
	})
	delete(ids, s.Self)
	b := uncleanBallot{voters: slices.Sorted(maps.Keys(ids)), settings: s}
	paths := []string{zkpaths.EntityConfigPath("brokers/<default>"), zkpaths.BrokerConfigPath(s.Self)}
	for _, path := range append(paths, slicesx.Map(b.voters, zkpaths.BrokerConfigPath)...) {
		b.Reads = append(b.Reads, zkpaths.Read{Op: zkpaths.GetData, Path: path})
	}
	return b
}

// Allow reports whether an unclean election may be made, given the answers to b.Reads.
func (v *uncleanVotes) Allow(b uncleanBallot, nodes []zkpaths.Node) bool {
	allowed := v.count(b, nodes)
	if !allowed {
		v.prevented = true
	}
	return allowed
}

// Prevented reports whether Allow has left out an election, so that a change of the settings calls for Reconsider.
func (v *uncleanVotes) Prevented() bool { return v.prevented }

// Reconsider reports whether the elections that were left out are allowed now.
func (v *uncleanVotes) Reconsider(b uncleanBallot, nodes []zkpaths.Node) bool {
	v.prevented = !v.count(b, nodes)
	return !v.prevented
}

// Awaited reports whether an election was left out that a broker's file, which is being asked for, may allow.
func (v *uncleanVotes) Awaited(s settings.Unclean, noneHasAnswered bool) bool {
	mayBeAllowed := s.Default || noneHasAnswered
	return v.prevented && mayBeAllowed && slices.ContainsFunc(v.state.BrokerIDs(), func(id kafka.BrokerID) bool {
		_, beingAsked := s.FileOf(id, v.state)
		return beingAsked
	})
}

func (v *uncleanVotes) count(b uncleanBallot, nodes []zkpaths.Node) bool {
	configs := make([]map[string]string, len(nodes))
	for i, n := range nodes {
		path := b.Reads[i].Path
		if n.Code != zkpaths.OK && n.Code != zkpaths.NoNode { // it may hide a false
			v.damage.ReportUnusable(path, "cannot be read, so unclean elections are off by default: "+n.Error(path).Error(),
				"give this process the right to read it")
			return false
		}
		configs[i] = v.damage.DecodeConfig(path, n)
	}
	own := setting.Levels{Cluster: configs[0], Broker: configs[1]}
	if b.settings.Given {
		own.File = fileWith(b.settings.Default)
	}
	brokers := make([]setting.Levels, len(b.voters))
	for i, id := range b.voters {
		file, beingAsked := b.settings.FileOf(id, v.state)
		brokers[i] = setting.Levels{Cluster: own.Cluster, Broker: configs[2+i], File: fileWith(file.Unclean && !beingAsked)}
		if file.Fixed {
			brokers[i].Release = kafka.V1_0IV0
		}
	}
	allowed, against := setting.UncleanForAll(own, brokers)
	if 0 < len(against) && len(against) < len(b.voters) {
		ids := slicesx.Map(against, func(i int) kafka.BrokerID { return b.voters[i] })
		line := problem.Info("no unclean election, because not all brokers are known to allow it", logrus.Fields{"against": humanize.Brokers(ids)})
		v.problems.Report(line, problem.Problem{Subject: "an unclean election", Outcome: problem.Waits, Brokers: ids,
			Reason: "it is not known to be allowed by " + humanize.Brokers(ids),
			Remedy: "to lose records rather than wait, run zkcontroller elect unclean, which compares the replicas' logs"})
	}
	return allowed
}
