package scenario

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// query returns the function that prints a query, or nil if cmd is not a query.
func (s *Scenario) query(cmd string) func(words []string) error {
	withoutArgs := map[string]func(){
		"sent": s.showSent, "writes": s.showWrites, "answers": s.showAnswers, "reports": s.showReports,
		"handled": s.showHandled, "forget": s.forget, "controller": s.showController, "active": s.showActive,
		"gauges": s.showGauges, "meter": s.showMeter, "queues": s.showQueues,
	}
	if show := withoutArgs[cmd]; show != nil {
		return func([]string) error { show(); return nil }
	}
	return map[string]func([]string) error{
		"state": s.showState, "assign": s.showAssign, "replicas": s.showReplicas, "topic-id": s.showTopicID,
		"znode": s.showNode, "stat": s.showStat, "children": s.showChildren,
		"log": s.showLog, "metadata": s.showMetadata, "hosts": s.showHosts,
	}[cmd]
}

func (s *Scenario) showStat(words []string) error {
	st, code := s.w.ZK.Tree.Exists(zkserver.Who{}, words[0])
	s.print("%s %s version=%d", words[0], code, st.Version)
	return nil
}

func (s *Scenario) showChildren(words []string) error {
	names, _, code := s.w.ZK.Tree.GetChildren(zkserver.Who{}, words[0])
	s.print("%s %s %v", words[0], code, names)
	return nil
}

// forget makes all queries ignore what has happened so far.
func (s *Scenario) forget() {
	n := len(s.w.Notes)
	s.shown, s.written, s.logged, s.answered, s.reported, s.handled = n, n, n, n, n, n
}

func (s *Scenario) print(format string, args ...any) { fmt.Fprintf(&s.out, format+"\n", args...) }

func names(tps []kafka.TopicPartition) []string { return slicesx.Map(tps, kafka.TopicPartition.String) }

func list(ids []kafka.BrokerID) string { return "[" + joined(ids) + "]" }

func joined[T any](ids []T) string {
	var b strings.Builder
	for i, id := range ids {
		if i > 0 {
			b.WriteByte(',')
		}
		fmt.Fprint(&b, id)
	}
	return b.String()
}

func leadership(l kafka.Leadership) string {
	text := fmt.Sprintf("L=%d LE=%d ISR=%s PE=%d CE=%d", l.Leader, l.LeaderEpoch, list(l.ISR), l.ZKVersion, l.ControllerEpoch)
	if l.Recovery == kafka.Recovering {
		text += " RECOVERING"
	}
	return text
}

func (s *Scenario) context() *statemachine.Context {
	if c := s.w.Active(); c != nil {
		return c.Controller().State()
	}
	return statemachine.NewContext(statemachine.Options{RecoveryState: true, Deletion: true})
}

func (s *Scenario) showState(words []string) error {
	tps, err := parsePartitions(words)
	if err != nil {
		return err
	}
	st := s.context()
	if len(tps) == 0 {
		st.EachPartition(func(p *statemachine.Partition) { tps = append(tps, p.TopicPartition) })
	}
	for _, tp := range tps {
		state := statemachine.NonExistentPartition
		if p := st.RecordedPartition(tp); p != nil {
			state = p.State
		}
		if l, ok := s.w.Leadership(tp); ok {
			s.print("%s %s %s", tp, leadership(l), state)
		} else {
			s.print("%s no state znode, %s", tp, state)
		}
	}
	return nil
}

func (s *Scenario) showAssign(words []string) error {
	tps, err := parsePartitions(words)
	if err != nil {
		return err
	}
	for _, tp := range tps {
		data, _, code := s.w.ZK.Tree.GetData(zkserver.Who{}, zkpaths.TopicPath(tp.Topic))
		t, err := zkpaths.DecodeTopic(tp.Topic, data)
		i := slices.IndexFunc(t.Partitions, func(p zkpaths.PartitionAssignment) bool { return p.Partition == tp.Partition })
		if code != zkserver.OK || err != nil || i < 0 {
			s.print("%s no assignment (%s)", tp, code)
			continue
		}
		a := t.Partitions[i]
		text := "RS=" + list(a.Replicas)
		if a.Reassigning() {
			text += " AR=" + list(a.Adding) + " RR=" + list(a.Removing)
		}
		s.print("%s %s", tp, text)
	}
	return nil
}

func (s *Scenario) showReplicas(words []string) error {
	tps, err := parsePartitions(words)
	if err != nil {
		return err
	}
	for _, tp := range tps {
		p := s.context().RecordedPartition(tp)
		if p == nil {
			s.print("%s unknown", tp)
			continue
		}
		var out []string
		for id := kafka.BrokerID(0); id < 200; id++ {
			if r := p.Replica(id); r != statemachine.NonExistentReplica {
				out = append(out, fmt.Sprintf("%d:%s", id, strings.TrimSuffix(r.String(), "Replica")))
			}
		}
		s.print("%s %s", tp, strings.Join(out, " "))
	}
	return nil
}

// showSent prints the requests sent. It merges those that differ only in their receiver, unless
// that would reorder request types or the requests to one broker.
func (s *Scenario) showSent() {
	type group struct {
		text string
		kind control.Kind
		to   []kafka.BrokerID
	}
	var groups []group
	for ; s.shown < len(s.w.Notes); s.shown++ {
		sent, ok := s.w.Notes[s.shown].(sim.Sent)
		if !ok {
			continue
		}
		text := requestText(sent.Request)
		at := -1
		for i := len(groups) - 1; i >= 0; i-- {
			if groups[i].kind != sent.Request.Kind() || slices.Contains(groups[i].to, sent.To) {
				break
			}
			if groups[i].text == text {
				at = i
				break
			}
		}
		if at < 0 {
			groups = append(groups, group{text: text, kind: sent.Request.Kind()})
			at = len(groups) - 1
		}
		groups[at].to = append(groups[at].to, sent.To)
	}
	for _, g := range groups {
		slices.Sort(g.to)
		name, rest, _ := strings.Cut(g.text, " ")
		if rest != "" {
			rest = "; " + rest
		}
		s.print("%s(%s%s)", name, joined(g.to), rest)
	}
}

func requestText(r control.Request) string {
	var rows []string
	name := "UMR"
	switch r := r.(type) {
	case *control.LeaderAndISRRequest:
		name = "LISR"
		for _, p := range r.Partitions {
			text := fmt.Sprintf("%s L=%d LE=%d ISR=%s", p.TopicPartition, p.Leader, p.LeaderEpoch, list(p.ISR))
			if p.Reassigning() {
				text += fmt.Sprintf(" RS=%s AR=%s RR=%s", list(p.Replicas), list(p.Adding), list(p.Removing))
			}
			if p.IsNew {
				text += " new"
			}
			rows = append(rows, text)
		}
	case *control.UpdateMetadataRequest:
		for _, p := range r.Partitions {
			text := fmt.Sprintf("%s L=%d", p.TopicPartition, p.Leader)
			if len(p.Offline) > 0 {
				text += " offline=" + list(p.Offline)
			}
			rows = append(rows, text)
		}
	case *control.StopReplicaRequest:
		name = "SR"
		for _, p := range r.Partitions {
			text := fmt.Sprintf("%s LE=%d", p.TopicPartition, p.LeaderEpoch)
			if p.Delete {
				text += " delete"
			}
			rows = append(rows, text)
		}
	}
	return strings.TrimSpace(name + " " + strings.Join(rows, ", "))
}

// showWrites shows what candidates wrote, in order.
func (s *Scenario) showWrites() {
	kinds := map[zkserver.OpKind]string{zkserver.OpCreate: "create", zkserver.OpSet: "set", zkserver.OpDelete: "delete"}
	for ; s.written < len(s.w.Notes); s.written++ {
		n, ok := s.w.Notes[s.written].(sim.Wrote)
		if !ok || n.Session == s.w.Admin || n.Op.Kind == zkserver.OpCreate && n.Result.Code == zkserver.NodeExists {
			continue
		}
		text := n.Op.Path
		if tp, ok := zkpaths.ParsePartitionStatePath(n.Op.Path); ok && n.Op.Kind != zkserver.OpDelete {
			if l, err := zkpaths.DecodePartitionState(tp, n.Op.Data, n.Result.Stat.Version); err == nil {
				text = tp.String() + " " + leadership(l)
			}
		} else if topic, ok := zkpaths.ParseTopicPath(n.Op.Path); ok && n.Op.Kind != zkserver.OpDelete {
			if t, err := zkpaths.DecodeTopic(topic, n.Op.Data); err == nil {
				for _, p := range t.Partitions {
					text += fmt.Sprintf(" %d=%s", p.Partition, list(p.Replicas))
					if p.Reassigning() {
						text += fmt.Sprintf("+%s-%s", list(p.Adding), list(p.Removing))
					}
				}
			}
		}
		if n.Result.Code != zkserver.OK {
			text += " " + n.Result.Code.String()
		}
		s.print("%s %s", kinds[n.Op.Kind], text)
	}
}

func (s *Scenario) showNode(words []string) error {
	for _, path := range words {
		data, stat, code := s.w.ZK.Tree.GetData(zkserver.Who{}, path)
		if code != zkserver.OK {
			s.print("%s %s", path, code)
			continue
		}
		s.print("%s v%d %s", path, stat.Version, quotedOrPlain(data))
	}
	return nil
}

func quotedOrPlain(data []byte) string {
	switch {
	case data == nil:
		return "null"
	case len(data) == 0:
		return `""`
	}
	return string(data)
}

func (s *Scenario) showController() {
	data, stat, _ := s.w.ZK.Tree.GetData(zkserver.Who{}, zkpaths.ControllerEpoch)
	if c := s.w.Active(); c != nil {
		s.print("controller %d epoch %s (znode version %d)", c.ID, data, stat.Version)
		return
	}
	owner := "absent"
	if d, _, code := s.w.ZK.Tree.GetData(zkserver.Who{}, zkpaths.Controller); code == zkserver.OK {
		owner = quotedOrPlain(d)
	}
	s.print("no controller, /controller %s, epoch %s (znode version %d)", owner, quotedOrPlain(data), stat.Version)
}

func (s *Scenario) showGauges() {
	g := s.context().Gauges()
	s.print("offline=%d imbalance=%d topics=%d partitions=%d", g.OfflinePartitions, g.PreferredReplicaImbalance, g.Topics, g.Partitions)
}

func (s *Scenario) showQueues() {
	st := s.context()
	s.print("deleting=%v ineligible=%v moving=%v shutting-down=%s", st.QueuedTopics(), st.IneligibleTopics(), names(st.MovingPartitions()), list(st.ShuttingDownIDs()))
}

// showLog counts lines of the log by level since the last time: the texts are
// not part of the spec.
func (s *Scenario) showLog(words []string) error {
	counts := map[logrus.Level]int{}
	for ; s.logged < len(s.w.Notes); s.logged++ {
		if l, ok := s.w.Notes[s.logged].(sim.Logged); ok {
			counts[l.Level]++
			if len(words) > 0 && l.Level.String() == words[0] {
				s.print("%s", logText(l))
			}
		}
	}
	s.print("errors=%d warnings=%d", counts[logrus.ErrorLevel], counts[logrus.WarnLevel])
	return nil
}

func logText(l sim.Logged) string {
	words := []string{l.Message}
	for _, key := range slices.Sorted(maps.Keys(l.Fields)) {
		words = append(words, fmt.Sprintf("%s=%v", key, l.Fields[key]))
	}
	if topic, n := l.Fields["topic"], l.Fields["partition"]; topic != nil && n != nil {
		words = append(words, fmt.Sprintf("%v-%v", topic, n))
	}
	return strings.Join(words, " ")
}

func (s *Scenario) showMetadata(words []string) error {
	return each(words, func(id kafka.BrokerID) error {
		b := s.w.Brokers[id]
		live := slices.Sorted(maps.Keys(b.Live))
		s.print("%d knows %v, live %s", id, names(b.Knows()), list(live))
		return nil
	})
}

func (s *Scenario) showMeter() {
	n := uint64(0)
	if c := s.w.Active(); c != nil {
		n = c.Controller().Gauges().UncleanElections
	}
	s.print("unclean elections: %d", n)
}

// showAnswers shows what brokers answered since the last time, errors only for
// partitions that have one; those of UpdateMetadata without error are left out.
func (s *Scenario) showAnswers() {
	for ; s.answered < len(s.w.Notes); s.answered++ {
		a, ok := s.w.Notes[s.answered].(sim.Answered)
		if !ok || a.Response.Kind == control.UpdateMetadataKey && a.Response.Error == kafka.NoError {
			continue
		}
		var rows []string
		for tp, code := range a.Response.Errors {
			rows = append(rows, tp.String()+" "+code.String())
		}
		slices.Sort(rows)
		text := strings.Join(rows, ", ")
		if a.Response.Error != kafka.NoError {
			text = strings.TrimSuffix(a.Response.Error.String()+"; "+text, "; ")
		}
		s.print("%d answers %s: %s", a.From, a.Response.Kind, text)
	}
}

func (s *Scenario) showHosts(words []string) error {
	return each(words, func(id kafka.BrokerID) error {
		tps := slices.SortedFunc(maps.Keys(s.w.Brokers[id].Hosted), kafka.TopicPartition.Compare)
		s.print("%d hosts %v", id, names(tps))
		return nil
	})
}

// showReports shows what was reported about znodes since the last time, each line as often as it
// was logged: path, reason, remedy (DESIGN.md#damaged-znodes).
func (s *Scenario) showReports() {
	for ; s.reported < len(s.w.Notes); s.reported++ {
		l, ok := s.w.Notes[s.reported].(sim.Logged)
		if !ok {
			continue
		}
		switch {
		case l.Fields["from"] != nil: // a failed transition, which "log error" shows
		case l.Fields["remedy"] != nil:
			s.print("%v: %v; remedy: %v", l.Fields["path"], l.Fields["reason"], l.Fields["remedy"])
		case l.Message == "znode is readable again":
			s.print("%v: readable again", l.Fields["path"])
		}
	}
}

// showHandled shows the events candidates began to process since the last time.
func (s *Scenario) showHandled() {
	for ; s.handled < len(s.w.Notes); s.handled++ {
		if h, ok := s.w.Notes[s.handled].(sim.Handled); ok {
			s.print("%d %s", h.By, h.Event.Name())
		}
	}
}

// showActive shows the candidates that consider themselves active, regardless of /controller.
func (s *Scenario) showActive() {
	var ids []kafka.BrokerID
	for id, c := range s.w.Candidates {
		if c.Active() {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	s.print("active %s", list(ids))
}

// showTopicID shows whether a topic's znode has an id, and whether it is the one that was shown
// before.
func (s *Scenario) showTopicID(words []string) error {
	if len(words) != 1 {
		return fmt.Errorf("which topic?")
	}
	data, _, _ := s.w.ZK.Tree.GetData(zkserver.Who{}, zkpaths.TopicPath(words[0]))
	t, err := zkpaths.DecodeTopic(words[0], data)
	which := ""
	if old, ok := s.ids[words[0]]; ok {
		which = ", another than before"
		if old == t.ID {
			which = ", as before"
		}
	}
	if s.ids == nil {
		s.ids = map[string]kafka.TopicID{}
	}
	s.ids[words[0]] = t.ID
	s.print("%s version %d, has an id: %v%s", words[0], t.Version, !t.ID.IsZero(), which)
	return err
}
