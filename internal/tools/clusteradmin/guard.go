package clusteradmin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/rules/reassignment"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Kafka's controller carries out requests that delete the only good copy of a partition, so the tools
// check for themselves: once before the prompt, and again just before they write, since a broker may
// have died while the user was reading.

// dangers has the reason for each partition that a change must not touch.
type dangers map[kafka.TopicPartition]error

// refuse returns an error that lists the dangers, and a result for each of tps. Without dangers
// it returns nothing.
func (d dangers) refuse(tps []kafka.TopicPartition) (results []Result, _ error) {
	return d.refuseBecause(tps, "could lose the last in-sync replica")
}

func (d dangers) refuseBecause(tps []kafka.TopicPartition, risk string) (results []Result, _ error) {
	if len(d) == 0 {
		return nil, nil
	}
	var lines []string
	heldBack := errors.New("not changed, because another partition is refused")
	for _, tp := range tps {
		results = append(results, ResultOf(tp.String(), "", cmp.Or(d[tp], heldBack)))
		if d[tp] != nil {
			lines = append(lines, report.Printable(fmt.Sprintf("  %s: %v", tp, d[tp])))
		}
	}
	if len(d) < len(tps) {
		lines = append(lines, "to go on with the other partitions, name only those in a file")
	}
	return results, report.WithLines(errkind.Refused.Errorf("refused: %s %s", humanize.Counted(len(d), "partition"), risk), lines...)
}

// guardMoves refuses all moves if one of them could remove the last live in-sync replica of its
// partition. A move without replicas is a cancellation. The change has only Refusals and keepersUnchecked.
func guardMoves(ctx context.Context, admin Admin, moves []zkpaths.Reassignment) (c Change, _ error) {
	v, err := judgeMoves(ctx, admin, moves)
	if err != nil {
		return c, err
	}
	answers, err := askKeepers(ctx, admin, v.keepers)
	if err != nil {
		return c, err
	}
	for tp, keepers := range v.keepers {
		if err := reassignment.CheckKeepers(keepers, v.registered, answers.Down); err != nil {
			v.dangers[tp] = fmt.Errorf("%w; if they are running, use a host that reaches them; otherwise keep a replica on a broker that answers", err)
		}
		c.keepersUnchecked = c.keepersUnchecked || askedInVain(answers, keepers)
	}
	c.Refusals, err = v.dangers.refuse(PartitionsOf(moves))
	return c, err
}

// MoveDangers returns the reason for each move that could delete the last good copy of its partition. It takes
// every registered broker for live, so with ByZnode it asks no broker.
func MoveDangers(ctx context.Context, admin Reader, moves []zkpaths.Reassignment) (map[kafka.TopicPartition]error, error) {
	v, err := judgeMoves(ctx, admin, moves)
	return v.dangers, err
}

// moveVerdicts is what the metadata says about some moves.
type moveVerdicts struct {
	dangers    dangers
	keepers    map[kafka.TopicPartition][]kafka.BrokerID // of the other moves, if they delete an in-sync replica at once
	registered func(kafka.BrokerID) bool
}

func judgeMoves(ctx context.Context, admin Reader, moves []zkpaths.Reassignment) (none moveVerdicts, _ error) {
	if len(moves) == 0 {
		return none, nil
	}
	var moving []Move // topic znodes have them, but metadata does not
	if a, ok := admin.(ByRequest); ok {
		var err error
		if moving, err = a.movesAmong(ctx, PartitionsOf(moves)); err != nil {
			return none, err
		}
		if admin, err = a.atController(ctx); err != nil {
			return none, err
		}
	}
	described, err := admin.DescribeTopics(ctx, TopicsOf(PartitionsOf(moves)), false)
	if err != nil && !NotAuthorized(err) { // a hidden topic is one whose ISR is unknown
		return none, err
	}
	brokers, err := LiveBrokers(ctx, admin)
	if err != nil {
		return none, err
	}
	live := func(id kafka.BrokerID) bool { _, ok := brokers[id]; return ok }
	markMoves(described, moving)
	topics, movingTo := IndexTopics(described), indexMoves(moving)
	v := moveVerdicts{dangers{}, map[kafka.TopicPartition][]kafka.BrokerID{}, live}
	for _, m := range moves {
		p, ok := topics.partition(m.Partition)
		if !ok {
			o := movingTo[m.Partition]
			p = Partition{Replicas: o.Replicas, Adding: o.Adding, Error: cmp.Or(topics[m.Partition.Topic].Error, "the brokers do not list it")}
		}
		target := m.Replicas
		if target == nil {
			target = p.Assignment().Original()
		}
		if err := moveDanger(p, target, live); err != nil {
			v.dangers[m.Partition] = err
		} else if keepers := reassignment.Keepers(p.Assignment(), p.ISR, target); len(keepers) > 0 {
			v.keepers[m.Partition] = keepers
		}
	}
	return v, nil
}

// moveDanger says why p must not be reassigned to target and what to do instead, or returns nil.
func moveDanger(p Partition, target []kafka.BrokerID, live func(kafka.BrokerID) bool) error {
	if givenUp := kafka.Without(p.Adding, target); p.Error != "" && len(givenUp) > 0 {
		return fmt.Errorf("the replicas on %s would be deleted, and the ISR is unknown (%s); try again when \"topics describe\" shows it", humanize.Brokers(givenUp), p.Error)
	}
	if p.neverLed || reassignment.CheckCopies(p.Assignment(), p.ISR, live, target) == nil {
		return nil
	}
	if len(p.ISR) == 0 {
		remedy := `give the partition a leader with "elect unclean" first`
		if p.Epoch == kafka.NoEpoch && p.Error == "" {
			remedy += "; if it has never had a leader, give --zookeeper, which shows that"
		}
		return fmt.Errorf("the ISR is empty, and the replicas on %s would be deleted although they may have the last records; %s",
			humanize.Brokers(kafka.Without(p.Adding, target)), remedy)
	}
	good := slices.DeleteFunc(slices.Clone(p.ISR), func(id kafka.BrokerID) bool { return !live(id) })
	if len(good) == 0 {
		return fmt.Errorf(`no broker of the ISR %s is registered, and the target %s would delete what may be the only complete copy; start one of them, or give up those records with "elect unclean"`,
			humanize.BrokerList(p.ISR), humanize.BrokerList(target))
	}
	return fmt.Errorf(`the target %s would delete every live in-sync replica (%s); run "reassign execute --additional --bootstrap-server HOST:PORT" with a target that keeps broker %d, or wait until a replica that stays is in sync`,
		humanize.BrokerList(target), humanize.Brokers(good), good[0])
}

// guardElection refuses an unclean election for a partition that has no leader although an in-sync
// replica is live. A controller passes over a broker that is shutting down, which then truncates
// its log. No other election can remove a live in-sync copy: a preferred one needs its replica in
// the ISR, and an unclean one is not held while there is a leader.
func (a ByRequest) guardElection(ctx context.Context, e Election) (refusals []Result, _ error) {
	if !e.unclean {
		return nil, nil
	}
	controller, err := a.atController(ctx)
	if err != nil {
		return nil, err
	}
	resp, err := controller.metadata(ctx, TopicsOf(e.named), e.named == nil)
	if errkind.Of(err) == errkind.Unreachable { // it has just died, and the election will wait for the next one
		resp, err = a.metadata(ctx, TopicsOf(e.named), e.named == nil)
	}
	if err != nil {
		return nil, err
	}
	live := map[int32]bool{}
	for _, b := range resp.Brokers {
		live[b.NodeID] = true
	}
	named := map[kafka.TopicPartition]bool{}
	for _, tp := range e.named {
		named[tp] = true
	}
	found, leaderless := dangers{}, []kafka.TopicPartition{}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if t.Topic == nil || live[p.Leader] {
				continue
			}
			tp := kafka.TopicPartition{Topic: *t.Topic, Partition: p.Partition}
			if e.named != nil && !named[tp] {
				continue
			}
			leaderless = append(leaderless, tp)
			// A replica in a failed log directory is no live copy.
			if i := slices.IndexFunc(p.ISR, func(id int32) bool { return live[id] && !slices.Contains(p.OfflineReplicas, id) }); i >= 0 {
				found[tp] = fmt.Errorf("broker %d is registered and in sync, and would truncate its log under another leader; wait for it to lead, or restart it", p.ISR[i])
			}
		}
	}
	slices.SortFunc(leaderless, kafka.TopicPartition.Compare)
	return found.refuse(leaderless)
}
