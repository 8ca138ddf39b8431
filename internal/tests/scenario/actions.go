package scenario

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

func (s *Scenario) act(cmd string, words []string, line string) error {
	switch cmd {
	case "brokers", "start":
		return each(words, s.start)
	case "topic":
		return s.topic(words)
	case "elect":
		s.noCandidates = false
		return each(words, func(id kafka.BrokerID) error { s.w.Candidate(id).Put(events.Startup{}); return nil })
	case "stop":
		return each(words, s.stop)
	case "die":
		return each(words, func(id kafka.BrokerID) error { s.w.Crash(id); return nil })
	case "bounce":
		return each(words, func(id kafka.BrokerID) error {
			s.w.Crash(id)
			return s.start(id)
		})
	case "expire":
		return each(words, func(id kafka.BrokerID) error {
			s.w.Kill(id)
			if err := s.w.Settle(); err != nil {
				return err
			}
			return s.w.Renew(id, 0)
		})
	case "create", "create-private", "set", "delete", "rmr":
		return s.node(cmd, words, line)
	case "reassign":
		return s.reassign(words)
	case "preferred":
		return s.preferred(words)
	case "isr":
		return s.isr(words)
	case "catchup":
		return s.w.Stabilize()
	case "go":
		return nil
	}
	return s.disturb(cmd, words)
}

func (s *Scenario) disturb(cmd string, words []string) error {
	switch cmd {
	case "lag", "unlag":
		return each(words, func(id kafka.BrokerID) error { s.w.Lagging[id] = cmd == "lag"; return nil })
	case "mute", "unmute":
		return each(words, func(id kafka.BrokerID) error { s.w.Mute[id] = cmd == "mute"; return nil })
	case "pause", "unpause":
		return each(words, func(id kafka.BrokerID) error { s.w.Candidate(id).Paused = cmd == "pause"; return nil })
	case "repair":
		return s.repair(words)
	case "lead":
		return s.lead(words)
	case "hold-deletes":
		s.w.HoldDeletes = true
		return nil
	case "answer":
		return s.answer(words)
	case "dir-fail":
		return s.dirFail(words)
	case "tick":
		return s.put(events.AutoPreferredElection{})
	case "advance":
		d, err := time.ParseDuration(strings.Join(words, ""))
		s.w.Advance(d)
		return err
	case "unclean-default":
		return s.uncleanDefault(words)
	case "version":
		return s.setVersion(words)
	case "step":
		return s.step(words)
	case "answer-top":
		return s.answerTop(words)
	case "fault":
		return s.fault(words)
	case "event":
		return s.event(words)
	case "api":
		return s.api(words)
	}
	return fmt.Errorf("unknown command %q", cmd)
}

func (s *Scenario) start(id kafka.BrokerID) error {
	if err := s.w.Start(id, nil); err != nil {
		return err
	}
	if !s.noCandidates {
		s.w.Candidate(id).Put(events.Startup{})
	}
	return nil
}

func (s *Scenario) stop(id kafka.BrokerID) error {
	if c := s.w.Candidates[id]; c != nil {
		c.Queue.ClearAndPut(events.Shutdown{})
		if err := s.w.Settle(); err != nil {
			return err
		}
	}
	s.w.Crash(id)
	return nil
}

func (s *Scenario) put(ev events.Event) error {
	c := s.w.Active()
	if c == nil {
		return fmt.Errorf("no controller is active")
	}
	c.Put(ev)
	return nil
}

// parseAssignment reads words like 0=1,2.
func parseAssignment(words []string) ([]zkpaths.PartitionAssignment, error) {
	var out []zkpaths.PartitionAssignment
	for _, w := range words {
		n, list, ok := strings.Cut(w, "=")
		if !ok {
			return nil, fmt.Errorf("%q is not partition=replicas", w)
		}
		number, err := strconv.ParseInt(n, 10, 32)
		if err != nil {
			return nil, err
		}
		ids, err := parseIDs(list)
		if err != nil {
			return nil, err
		}
		out = append(out, zkpaths.PartitionAssignment{Partition: int32(number), ReplicaAssignment: kafka.ReplicaAssignment{Replicas: ids}})
	}
	return out, nil
}

func (s *Scenario) topic(words []string) error {
	if len(words) == 0 {
		return fmt.Errorf("which topic?")
	}
	parts, err := parseAssignment(words[1:])
	if err != nil {
		return err
	}
	t := zkpaths.Topic{Version: 1, Partitions: parts}
	path := zkpaths.TopicPath(words[0])
	old, _, code := s.w.ZK.Tree.GetData(zkserver.Who{}, path)
	if code != zkserver.OK {
		return s.write(zkserver.Op{Path: path, Data: zkpaths.EncodeTopic(t), ACL: zkserver.OpenACL()})
	}
	if before, err := zkpaths.DecodeTopic(words[0], old); err == nil { // CreatePartitions keeps id and moves
		t.ID, t.Version = before.ID, before.Version
		for _, p := range before.Partitions {
			if !slices.ContainsFunc(parts, func(q zkpaths.PartitionAssignment) bool { return q.Partition == p.Partition }) {
				t.Partitions = append(t.Partitions, p)
			}
		}
	}
	return s.write(zkserver.Op{Kind: zkserver.OpSet, Path: path, Data: zkpaths.EncodeTopic(t), Version: zkserver.AnyVersion})
}

func (s *Scenario) write(op zkserver.Op) error {
	if r := s.w.ZK.Write(s.w.Admin, op); r.Code != zkserver.OK {
		return r.Code
	}
	return nil
}

func (s *Scenario) node(cmd string, words []string, line string) error {
	if len(words) == 0 {
		return fmt.Errorf("which path?")
	}
	op := zkserver.Op{Path: words[0], Version: zkserver.AnyVersion, ACL: zkserver.OpenACL()}
	if len(words) > 1 {
		op.Data = []byte(strings.TrimSpace(line[strings.Index(line, words[0])+len(words[0]):]))
		if string(op.Data) == `""` {
			op.Data = []byte{}
		}
	}
	switch cmd {
	case "create-private":
		return s.createPrivate(op)
	case "set":
		op.Kind = zkserver.OpSet
	case "delete":
		op.Kind = zkserver.OpDelete
	case "rmr":
		if code := s.w.ZK.RemoveAll(s.w.Admin, words[0]); code != zkserver.OK {
			return code
		}
		return nil
	}
	return s.write(op)
}

// createPrivate uses up the watches on the znode without a notice, as ZooKeeper does for a watcher that may
// not read it (spec/zookeeper.md §8). It writes to the tree, because package sim delivers every notice.
func (s *Scenario) createPrivate(op zkserver.Op) error {
	op.ACL = []zkserver.ACL{{Perms: zkserver.PermAll, Scheme: "digest", ID: "creator:hash"}}
	result := s.w.ZK.Tree.Multi(zkserver.Who{Session: s.w.Admin}, s.w.ZK.Millis(), []zkserver.Op{op})
	if code := result.Ops[0].Code; code != zkserver.OK {
		return code
	}
	return nil
}

func parseMoves(words []string) ([]zkpaths.Reassignment, error) {
	var moves []zkpaths.Reassignment
	for _, w := range words {
		name, list, _ := strings.Cut(w, "=")
		tp, err := kafka.ParseTopicPartition(name)
		if err != nil {
			return nil, err
		}
		var ids []kafka.BrokerID
		if list != "cancel" {
			if ids, err = parseIDs(list); err != nil {
				return nil, err
			}
		}
		moves = append(moves, zkpaths.Reassignment{Partition: tp, Replicas: ids})
	}
	return moves, nil
}

func (s *Scenario) reassign(words []string) error {
	moves, err := parseMoves(words)
	if err != nil {
		return err
	}
	return s.write(zkserver.Op{Path: zkpaths.ReassignPartitions, Data: zkpaths.EncodeReassignments(moves), ACL: zkserver.OpenACL()})
}

func (s *Scenario) preferred(words []string) error {
	tps, err := parsePartitions(words)
	if err != nil {
		return err
	}
	return s.write(zkserver.Op{Path: zkpaths.PreferredElection, Data: zkpaths.EncodePreferredElection(tps), ACL: zkserver.OpenACL()})
}

func (s *Scenario) isr(words []string) error {
	if len(words) != 2 {
		return fmt.Errorf("want a partition and a list")
	}
	tps, err := parsePartitions(words[:1])
	if err != nil {
		return err
	}
	ids, err := parseIDs(words[1])
	if err != nil {
		return err
	}
	l, _ := s.w.Leadership(tps[0])
	b := s.w.Brokers[l.Leader]
	if b == nil || !s.w.ChangeISR(b, tps[0], ids) {
		return fmt.Errorf("leader %d cannot ask", l.Leader)
	}
	return nil
}

func (s *Scenario) answer(words []string) error {
	code := kafka.NoError
	if len(words) > 1 {
		var err error
		if code, err = kafka.ParseErrorCode(words[1]); err != nil {
			return err
		}
	}
	return each(words, func(id kafka.BrokerID) error {
		held := s.w.Held
		s.w.Held = nil
		found := false
		for _, a := range held {
			if a.From != id {
				s.w.Held = append(s.w.Held, a)
				continue
			}
			found = true
			if code != kafka.NoError {
				for tp := range a.Response.Errors {
					a.Response.Errors[tp] = code
				}
			}
			s.w.Answer(a)
		}
		if !found {
			return fmt.Errorf("broker %d has no held answer", id)
		}
		return nil
	})
}

func (s *Scenario) dirFail(words []string) error {
	tps, err := parsePartitions(words[1:])
	if err != nil {
		return err
	}
	return each(words, func(id kafka.BrokerID) error {
		for _, tp := range tps {
			s.w.Brokers[id].Offline[tp] = true
		}
		return s.write(zkserver.Op{Path: zkpaths.LogDirNotificationPrefix, Mode: zkserver.PersistentSequential, ACL: zkserver.OpenACL(),
			Data: zkpaths.EncodeLogDirEvent(zkpaths.LogDirEvent{Broker: id, Event: zkpaths.LogDirFailure})})
	})
}

func (s *Scenario) repair(words []string) error {
	tps, err := parsePartitions(words[1:])
	if err != nil {
		return err
	}
	return each(words, func(id kafka.BrokerID) error {
		for _, tp := range tps {
			delete(s.w.Brokers[id].Offline, tp)
		}
		return nil
	})
}

func (s *Scenario) lead(words []string) error {
	if len(words) != 2 {
		return fmt.Errorf("want a partition and a broker")
	}
	tps, err := parsePartitions(words[:1])
	if err != nil {
		return err
	}
	l, ok := s.w.Leadership(tps[0])
	if !ok {
		return fmt.Errorf("%s has no state", tps[0])
	}
	if l.Leader, err = parseID(words[1]); err != nil {
		return err
	}
	return s.write(zkserver.Op{Kind: zkserver.OpSet, Path: zkpaths.PartitionStatePath(tps[0]), Data: zkpaths.EncodePartitionState(l), Version: zkserver.AnyVersion})
}

func (s *Scenario) fault(words []string) error {
	if len(words) != 4 && len(words) != 5 {
		return fmt.Errorf("want broker, op, path, effect and perhaps how often")
	}
	f := sim.Fault{Op: words[1], Path: words[2]}
	codes := map[string]zkpaths.Code{"no-node": zkpaths.NoNode, "node-exists": zkpaths.NodeExists, "bad-version": zkpaths.BadVersion,
		"not-empty": zkpaths.NotEmpty, "no-auth": zkpaths.NoAuth, "too-large": zkpaths.TooLarge, "failed": zkpaths.Failed}
	switch words[3] {
	case "lose":
		f.Effect = sim.LoseAnswer
	case "expire":
		f.Effect = sim.Expire
	default:
		var ok bool
		if f.Code, ok = codes[words[3]]; !ok {
			return fmt.Errorf("unknown effect %q", words[3])
		}
	}
	if err := s.faultTimes(&f, words); err != nil {
		return err
	}
	return each(words, func(id kafka.BrokerID) error { s.w.Candidate(id).Store.Inject(f); return nil })
}

func (s *Scenario) event(words []string) error {
	known := map[string]events.Event{}
	for _, ev := range []events.Event{events.Startup{}, events.ControllerChange{}, events.Reelect{}, events.Expire{}, events.Shutdown{},
		events.BrokerChange{}, events.TopicChange{}, events.TopicDeletion{}, events.ISRChangeNotification{}, events.LogDirEvent{},
		events.ZkPartitionReassignment{}, events.PreferredElectionZnode{}} {
		known[ev.Name()] = ev
	}
	if len(words) != 2 || known[words[1]] == nil {
		return fmt.Errorf("want a broker and the name of an event without content")
	}
	return each(words, func(id kafka.BrokerID) error { s.w.Candidate(id).Put(known[words[1]]); return nil })
}

// before runs commands in the middle of a handler, just before N's next matching operation. The
// other candidates handle the resulting events, and N continues with a stale view.
func (s *Scenario) before(line string) error {
	parts := strings.Split(line, "|")
	words := strings.Fields(parts[0])
	if len(words) != 4 || len(parts) < 2 {
		return fmt.Errorf("want broker, op, path, then commands after |")
	}
	id, err := parseID(words[1])
	if err != nil {
		return err
	}
	store := s.w.Candidate(id).Store
	store.Before = func(st sim.Step) {
		if st.Op != words[2] || st.Path != words[3] {
			return
		}
		store.Before = nil
		for _, cmd := range parts[1:] {
			cmd = strings.TrimSpace(cmd)
			fields := strings.Fields(cmd)
			if err := s.act(fields[0], fields[1:], cmd); err != nil {
				s.print("error: %s: %v", cmd, err)
			}
		}
		for s.stepOthers(id) {
		}
	}
	return nil
}

// stepOthers lets one candidate other than id handle one event.
func (s *Scenario) stepOthers(id kafka.BrokerID) bool {
	for other := kafka.BrokerID(0); other < 200; other++ {
		if c := s.w.Candidates[other]; c != nil && other != id && c.Step() {
			return true
		}
	}
	return false
}

// step lets one candidate handle the given number of events.
func (s *Scenario) step(words []string) error {
	n := 1
	if len(words) > 1 {
		var err error
		if n, err = strconv.Atoi(words[1]); err != nil {
			return err
		}
	}
	return each(words, func(id kafka.BrokerID) error {
		for range n {
			if !s.w.Candidate(id).Step() {
				return fmt.Errorf("%d has no event to handle", id)
			}
		}
		return nil
	})
}

// setVersion sets the protocol version of candidates that start from now on.
func (s *Scenario) setVersion(words []string) error {
	if len(words) != 1 {
		return fmt.Errorf("which version?")
	}
	v, err := kafka.ParseProtocolVersion(words[0])
	s.w.Options.Version = v
	return err
}

// answerTop delivers a broker's held responses with a top-level error and no partitions.
func (s *Scenario) answerTop(words []string) error {
	if len(words) != 2 {
		return fmt.Errorf("want a broker and an error")
	}
	code, err := kafka.ParseErrorCode(words[1])
	if err != nil {
		return err
	}
	for i := range s.w.Held {
		if fmt.Sprint(s.w.Held[i].From) == words[0] {
			s.w.Held[i].Response.Error, s.w.Held[i].Response.Errors = code, nil
		}
	}
	return s.answer(words[:1])
}

// faultTimes parses how often a fault happens.
func (s *Scenario) faultTimes(f *sim.Fault, words []string) error {
	if len(words) < 5 {
		return nil
	}
	if words[4] == "always" {
		f.Times = -1
		return nil
	}
	n, err := strconv.Atoi(words[4])
	f.Times = n
	return err
}

// uncleanDefault sets the broker-wide unclean.leader.election.enable as a tool
// does: the entity's znode, then the announcement.
func (s *Scenario) uncleanDefault(words []string) error {
	if len(words) != 2 {
		return fmt.Errorf("want <default> or a broker, and true or false")
	}
	entity := "brokers/" + words[0]
	path := zkpaths.EntityConfigPath(entity)
	op := zkserver.Op{Path: path, ACL: zkserver.OpenACL(), Data: zkpaths.EncodeConfig(map[string]string{"unclean.leader.election.enable": words[1]})}
	if _, code := s.w.ZK.Tree.Exists(zkserver.Who{}, path); code == zkserver.OK {
		op.Kind, op.Version = zkserver.OpSet, zkserver.AnyVersion
	}
	if err := s.write(op); err != nil {
		return err
	}
	return s.write(zkserver.Op{Path: zkpaths.ConfigChangePrefix, Mode: zkserver.PersistentSequential, ACL: zkserver.OpenACL(),
		Data: zkpaths.EncodeConfigChange(zkpaths.ConfigChange{EntityPath: entity})})
}
