package clusteradmin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
	"github.com/zkcontroller/zkcontroller/internal/rules/diskcheck"
	"github.com/zkcontroller/zkcontroller/internal/tools/planfile"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// DirPlan is the part of a plan that moves replicas between the log directories of a broker.
// The controller knows nothing of these moves: each broker is asked itself.
type DirPlan struct {
	Dirs planfile.LogDirs
	Rate int64 // bytes a second; 0 or less is no limit
}

// dirMove is one replica and the log directory that it is to be in.
type dirMove struct {
	tp     kafka.TopicPartition
	broker kafka.BrokerID
	to     string

	current, future string // where its logs are; "" if there is none
	refused         error  // why it cannot go there
}

func (p DirPlan) throttled() bool { return p.Rate > 0 && len(p.Dirs) > 0 }

func (p DirPlan) of(moves []zkpaths.Reassignment) (out []dirMove) {
	for _, m := range moves {
		for _, id := range m.Replicas {
			if dir, ok := p.Dirs[m.Partition][id]; ok {
				out = append(out, dirMove{tp: m.Partition, broker: id, to: dir})
			}
		}
	}
	return out
}

func brokersOf(moves []dirMove) (ids []kafka.BrokerID) {
	for _, m := range moves {
		ids = append(ids, m.broker)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// locate returns the planned directories of moves, and asks the brokers where the replicas are.
// Without a plan that names directories, which needs brokers, it returns nothing.
func locate(ctx context.Context, admin Admin, moves []zkpaths.Reassignment) ([]dirMove, error) {
	a, _ := admin.(ByRequest)
	all := a.DirPlan.of(moves)
	for _, id := range brokersOf(all) {
		resp, err := ask[*kmsg.DescribeLogDirsResponse](ctx, a.Client.Broker(int(id)), kmsg.NewPtrDescribeLogDirsRequest())
		if err == nil {
			err = logDirsError(resp)
		}
		if err != nil {
			return nil, fmt.Errorf("log directories of broker %d: %w", id, err)
		}
		here := map[kafka.TopicPartition]*dirMove{}
		for i := range all {
			if m := &all[i]; m.broker == id {
				here[m.tp], m.refused = m, checkDir(resp, id, m.to)
			}
		}
		noteLogs(resp, here)
	}
	return all, nil
}

// logDirsError returns the error of the whole response.
func logDirsError(resp *kmsg.DescribeLogDirsResponse) error {
	if resp.Version < 3 && len(resp.Dirs) == 0 { // these versions have no error code
		resp.ErrorCode = int16(kafka.ClusterAuthorizationFailed)
	}
	for _, dir := range resp.Dirs {
		if err := diskcheck.CheckDir(dir.Dir, kafka.ErrorCode(dir.ErrorCode)); err != nil {
			return fmt.Errorf("the broker %w; its log has the reason", err)
		}
	}
	return answerError(resp, resp.ErrorCode, nil)
}

func checkDir(resp *kmsg.DescribeLogDirsResponse, id kafka.BrokerID, dir string) error {
	var names []string
	for _, d := range resp.Dirs {
		switch names = append(names, d.Dir); {
		case d.Dir != dir:
		case d.ErrorCode != 0:
			return fmt.Errorf("the log directory %q of broker %d is offline", dir, id)
		default:
			return nil
		}
	}
	return fmt.Errorf("broker %d has no log directory %q, only %q", id, dir, names)
}

func noteLogs(resp *kmsg.DescribeLogDirsResponse, moves map[kafka.TopicPartition]*dirMove) {
	for _, d := range resp.Dirs {
		for _, t := range d.Topics {
			for _, p := range t.Partitions {
				switch m := moves[kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}]; {
				case m == nil:
				case p.IsFuture:
					m.future = d.Dir
				default:
					m.current = d.Dir
				}
			}
		}
	}
}

// addDirMoves checks the log directories of a plan, and adds them to its change.
func addDirMoves(ctx context.Context, admin Admin, moves []zkpaths.Reassignment, c Change) (Change, error) {
	dirs, err := locate(ctx, admin, moves)
	if err != nil || len(dirs) == 0 {
		return c, err
	}
	steps := indexResults(c.Steps)
	for _, m := range dirs {
		if m.refused != nil {
			return Change{}, fmt.Errorf("%s: %w", m.tp, m.refused)
		}
		steps[m.tp.String()].Plan += fmt.Sprintf(", into %s on broker %d", m.to, m.broker)
	}
	reassign := c.Apply
	c.Apply = func(ctx context.Context, admin Admin) ([]Result, error) {
		a := admin.(ByRequest)
		if a.validateOnly { // the request has no such field
			return reassign(ctx, admin)
		}
		if err := a.throttleDirMoves(ctx, dirs, true); err != nil { // first, since brokers take a moment to learn of it
			return nil, err
		}
		// A broker remembers the directory of a replica that it does not have yet, which saves a copy.
		if _, err := a.alterLogDirs(ctx, slices.DeleteFunc(slices.Clone(dirs), func(m dirMove) bool { return m.current != "" })); err != nil {
			return nil, err
		}
		results, err := reassign(ctx, admin)
		if err != nil {
			return results, err
		}
		return results, a.startDirMoves(ctx, dirs, indexResults(results))
	}
	return c, nil
}

func indexResults(results []Result) map[string]*Result {
	index := make(map[string]*Result, len(results))
	for i := range results {
		index[results[i].Item] = &results[i]
	}
	return index
}

// startDirMoves starts those moves whose partitions' results have no error, and adds its own.
// It waits for replicas that the controller has yet to create.
func (a ByRequest) startDirMoves(ctx context.Context, moves []dirMove, results map[string]*Result) error {
	moves = slices.DeleteFunc(slices.Clone(moves), func(m dirMove) bool { r := results[m.tp.String()]; return r == nil || r.Error != "" })
	for {
		failed, err := a.alterLogDirs(ctx, moves)
		if err != nil {
			return err
		}
		moves = nil
		for _, m := range failed {
			if errors.Is(m.refused, kafka.ReplicaNotAvailable) {
				moves = append(moves, m)
			} else {
				*results[m.tp.String()] = ResultOf(m.tp.String(), "", fmt.Errorf("log directory of broker %d: %w", m.broker, m.refused))
			}
		}
		if len(moves) == 0 {
			return nil
		}
		if err := ctxtime.Sleep(ctx, 100*time.Millisecond); err != nil {
			return fmt.Errorf("broker %d has no replica of %s yet: %w", moves[0].broker, moves[0].tp, err)
		}
	}
}

// resumeDirMoves repeats the requests for moves that are running. The run that began them may have
// ended before it had sent all, and has removed its throttle.
func resumeDirMoves(ctx context.Context, admin Admin, running []zkpaths.Reassignment) ([]Result, error) {
	a, _ := admin.(ByRequest)
	dirs := a.DirPlan.of(running)
	if len(dirs) == 0 {
		return nil, nil
	}
	if err := a.throttleDirMoves(ctx, dirs, true); err != nil {
		return nil, err
	}
	results := allResults(PartitionsOf(running), ResultInProgress)
	return results, a.startDirMoves(ctx, dirs, indexResults(results))
}

// throttleDirMoves sets or removes the plan's rate on the brokers of moves.
func (a ByRequest) throttleDirMoves(ctx context.Context, moves []dirMove, on bool) error {
	if a.DirPlan.Rate <= 0 {
		return nil
	}
	var entities []entity
	for _, id := range brokersOf(moves) {
		entities = append(entities, entity{broker: id})
	}
	_, err := a.editThrottles(ctx, entities, func(_ entity, settings map[string]string) {
		if delete(settings, logDirRateKey); on {
			settings[logDirRateKey] = strconv.FormatInt(a.DirPlan.Rate, 10)
		}
	})
	return err
}

// alterLogDirs sends each broker its moves, and returns those that were refused.
func (a ByRequest) alterLogDirs(ctx context.Context, moves []dirMove) (failed []dirMove, _ error) {
	for _, id := range brokersOf(moves) {
		here, byDir := map[kafka.TopicPartition]dirMove{}, map[string]map[string][]int32{}
		for _, m := range moves {
			if m.broker != id {
				continue
			}
			if here[m.tp] = m; byDir[m.to] == nil {
				byDir[m.to] = map[string][]int32{}
			}
			byDir[m.to][m.tp.Topic] = append(byDir[m.to][m.tp.Topic], m.tp.Partition)
		}
		req := kmsg.NewPtrAlterReplicaLogDirsRequest()
		for dir, topics := range byDir {
			row := kmsg.AlterReplicaLogDirsRequestDir{Dir: dir}
			for _, name := range slices.Sorted(maps.Keys(topics)) {
				row.Topics = append(row.Topics, kmsg.AlterReplicaLogDirsRequestDirTopic{Topic: name, Partitions: topics[name]})
			}
			req.Dirs = append(req.Dirs, row)
		}
		resp, err := ask[*kmsg.AlterReplicaLogDirsResponse](ctx, a.Client.Broker(int(id)), req)
		if err != nil {
			return nil, fmt.Errorf("log directories of broker %d: %w", id, err)
		}
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				m, asked := here[kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}]
				if m.refused = answerError(resp, p.ErrorCode, nil); asked && m.refused != nil {
					failed = append(failed, m)
				}
			}
		}
	}
	return failed, nil
}

// addDirs corrects the results of moves that are complete but for their log directories. It
// reports whether a broker is still copying.
func (v *Verification) addDirs(ctx context.Context, admin Admin, moves []zkpaths.Reassignment) (copying bool, _ error) {
	results := indexResults(v.Results)
	moves = slices.DeleteFunc(slices.Clone(moves), func(m zkpaths.Reassignment) bool { return results[m.Partition.String()].Result != resultComplete })
	dirs, err := locate(ctx, admin, moves)
	for _, m := range dirs {
		r := results[m.tp.String()]
		switch copying = copying || m.future != ""; {
		case r.Error != "", m.future == "" && m.current == m.to:
			continue
		case m.future == m.to && m.current != "":
			r.Result = ResultInProgress
			continue
		case m.refused != nil:
			r.Error = m.refused.Error()
		case m.current == "":
			r.Error = fmt.Sprintf("broker %d has the replica in no log directory that is online", m.broker)
		case m.future != "":
			r.Error = fmt.Sprintf("broker %d is copying the replica into another directory, %s", m.broker, m.future)
		default:
			r.Error = fmt.Sprintf("broker %d has the replica in %s and is not copying it to the planned directory", m.broker, m.current)
		}
		r.Result = ResultFailed
	}
	return copying, err
}

// cancelDirMoves adds the plan's moves between log directories that are in progress to a
// change that cancels moves. They are canceled by a move to where the replica is.
func cancelDirMoves(ctx context.Context, admin Admin, plan []zkpaths.Reassignment, c Change) (Change, error) {
	dirs, err := locate(ctx, admin, plan)
	dirs = slices.DeleteFunc(dirs, func(m dirMove) bool { return m.future == "" || m.current == "" })
	if err != nil || len(dirs) == 0 {
		return c, err
	}
	item := func(m dirMove) string { return fmt.Sprintf("%s on broker %d", m.tp, m.broker) }
	var ours []Result
	for i, m := range dirs {
		dirs[i].to = m.current
		ours = append(ours, Result{Item: item(m), Result: "canceled"})
		c.Steps = append(c.Steps, Result{Item: item(m), Plan: fmt.Sprintf("cancel %s: it stays in %s", item(m), m.current)})
	}
	others := c.Apply
	c.Apply = func(ctx context.Context, admin Admin) ([]Result, error) {
		if a := admin.(ByRequest); !a.validateOnly {
			failed, err := a.alterLogDirs(ctx, dirs)
			if err != nil {
				return nil, err
			}
			results := indexResults(ours)
			for _, m := range failed {
				*results[item(m)] = ResultOf(item(m), "", m.refused)
			}
		}
		results, err := others(ctx, admin)
		return append(results, ours...), err
	}
	return c, nil
}
