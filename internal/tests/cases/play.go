package main

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/base/logmsg"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// player runs one case.
type player struct {
	ctx context.Context // cancels the commands that the case calls
	c   *Case
	w   *sim.World

	step  int // position in "when", for messages
	fails []string
	skips []string
	// skippedChange describes a skipped step that would have changed the state.
	skippedChange string
	began         time.Duration // time of the first step other than "clock"; -1 before it

	replies   []any
	results   []any
	byTool    map[string]any // the last result of each command
	findings  []report.Finding
	denied    map[string]int32 // the permissions that zk-acl took away, by path
	problems  []problem
	epochs    map[int64]int64 // broker epochs of the case -> czxids of the run, where they differ
	clients   map[string]*client
	marked    int // notes before mark-requests
	first     int // notes before the first elect; -1 before it
	isr       *announcements
	brokers   map[string]*brokerProcess
	followers map[int64]*configFollower // by the broker's session
	faults    []func(*sim.Store)

	candidate *sim.Candidate // the candidate of the last elect step
}

// problem is a log entry, finding or error reported during a case.
type problem struct {
	level logrus.Level
	text  string
}

type outcome struct {
	fails, skips []string
	findings     []report.Finding
}

// play runs a case and returns its failures and skips.
func play(ctx context.Context, c *Case) (out outcome) {
	p := &player{ctx: ctx, c: c, epochs: map[int64]int64{}, clients: map[string]*client{}, first: -1, began: -1, brokers: map[string]*brokerProcess{},
		followers: map[int64]*configFollower{}, byTool: map[string]any{}, denied: map[string]int32{}}
	defer func() {
		if r := recover(); r != nil {
			p.fail("panic: %v at %s", r, panicSite(debug.Stack()))
		}
		out = outcome{p.fails, p.skips, p.findings}
	}()
	if err := p.begin(); err != nil {
		p.fail("given: %v", err)
		return outcome{}
	}
	for i := range c.When {
		p.step = i + 1
		p.do(&c.When[i])
		if len(p.fails) > 8 || ctx.Err() != nil {
			return outcome{}
		}
	}
	p.step = 0
	p.settle()
	p.verify(&c.Then)
	for _, v := range p.w.Violations() {
		p.fail("invariant %s", v)
	}
	return outcome{}
}

// panicSite returns the file and line at which a panic was raised.
func panicSite(stack []byte) string {
	after := false
	for _, line := range strings.Split(string(stack), "\n") {
		line = strings.TrimSpace(line)
		if strings.HasPrefix(line, "panic(") {
			after = true
		} else if after && strings.Contains(line, ".go:") && !strings.Contains(line, "runtime/") {
			return line[strings.LastIndexByte(line, '/')+1:]
		}
	}
	return "an unknown place"
}

func (p *player) fail(format string, args ...any) {
	p.fails = append(p.fails, p.where()+fmt.Sprintf(format, args...))
}

// verify checks an expectation. After a skipped state change, mismatches count as skips.
func (p *player) verify(e *Expect) {
	before := len(p.fails)
	p.expect(e)
	if p.skippedChange != "" && len(p.fails) > before {
		p.skips = append(p.skips, fmt.Sprintf("%s%d expectations could not be checked, since %s", p.where(), len(p.fails)-before, p.skippedChange))
		p.fails = p.fails[:before]
	}
}

// leaveOut skips a step that would have changed something.
func (p *player) leaveOut(why string) {
	p.skip("%s", why)
	p.skippedChange = why
}

func (p *player) skip(format string, args ...any) {
	p.skips = append(p.skips, p.where()+fmt.Sprintf(format, args...))
}

func (p *player) where() string {
	if p.step == 0 {
		return "then: "
	}
	return fmt.Sprintf("step %d: ", p.step)
}

// options returns the controller options of a case.
func (c *Case) options() controller.Options {
	cfg := c.Given.Config
	v := kafka.V2_7IV2
	switch {
	case cfg.ISRVia == "zk":
		v = kafka.V2_7IV0
	case cfg.LeaderRecovery:
		v = kafka.V3_9IV0
	case cfg.TopicIDs:
		v = kafka.V2_8IV1
	}
	return controller.Options{
		Version: v, UncleanElection: cfg.Unclean, DeleteTopics: cfg.DeleteTopics == nil || *cfg.DeleteTopics,
		AutoRebalance: cfg.AutoRebalance, ImbalancePercent: 10, ImbalanceCheck: 300e9,
		DefaultPartitions: 1, DefaultReplication: 1,
	}
}

// begin sets up the state in "given".
func (p *player) begin() error {
	w, err := sim.NewWorld(1, p.c.options())
	if err != nil {
		return err
	}
	p.w = w
	w.ElectByHand, w.HoldDeletes = true, true
	registered := map[string]bool{}
	for _, b := range p.c.Given.Brokers {
		registered[zkpaths.BrokerPath(kafka.BrokerID(b.ID))] = true
		if err := p.startGiven(kafka.BrokerID(b.ID), b.Epoch); err != nil {
			return err
		}
	}
	for _, path := range slices.Sorted(maps.Keys(p.c.Given.Znodes)) {
		if registered[path] {
			continue
		}
		n := zkserver.Saved{Path: path, Data: bytesOf(p.c.Given.Znodes[path]), Stat: zkserver.Stat{Czxid: 1, Mzxid: 1, Pzxid: 1}}
		if err := p.applyStat(path, &n); err != nil {
			return err
		}
		if err := w.ZK.Seed(n); err != nil {
			return err
		}
	}
	return nil
}

func bytesOf(s *string) []byte {
	if s == nil {
		return nil
	}
	return []byte(*s)
}

func (p *player) applyStat(path string, n *zkserver.Saved) error {
	s, ok := p.c.Given.Stat[path]
	if !ok {
		return nil
	}
	if s.Version != nil {
		n.Stat.Version = *s.Version
	}
	if s.Czxid != nil {
		n.Stat.Czxid, n.Stat.Mzxid, n.Stat.Pzxid = *s.Czxid, *s.Czxid, *s.Czxid
	}
	if s.Owner != nil {
		id, err := parseSession(*s.Owner)
		if err != nil {
			return err
		}
		p.w.ZK.Tree.AddSession(id)
		n.Mode, n.Stat.EphemeralOwner = zkserver.Ephemeral, id
	}
	return nil
}

// startGiven registers a broker listed in "given".
func (p *player) startGiven(id kafka.BrokerID, epoch int64) error {
	path := zkpaths.BrokerPath(id)
	data := caseRegistration(id)
	if d, ok := p.c.Given.Znodes[path]; ok {
		data = bytesOf(d)
	}
	n := zkserver.Saved{Path: path, Data: data, Mode: zkserver.Ephemeral, Stat: zkserver.Stat{Czxid: epoch, Mzxid: epoch, Pzxid: epoch}}
	if err := p.applyStat(path, &n); err != nil {
		return err
	}
	if n.Stat.EphemeralOwner == 0 {
		n.Stat.EphemeralOwner = int64(0x5e55_0000_0000_0000) + int64(id)
		p.w.ZK.Tree.AddSession(n.Stat.EphemeralOwner)
	}
	b := sim.NewBroker(id)
	b.Epoch, b.Session = epoch, n.Stat.EphemeralOwner
	p.w.Brokers[id] = b
	return p.w.ZK.Seed(n)
}

// settle lets the controllers work until nothing is left to do.
func (p *player) settle() {
	p.followConfigChanges()
	if err := p.w.Settle(); err != nil {
		p.fail("%v", err)
	}
}

// do runs a step and then settles, unless the step has "hold".
func (p *player) do(s *Step) {
	f := stepOf(s.Do)
	if f == nil {
		p.fail("unknown step %q", s.Do)
		return
	}
	if p.began < 0 && s.Do != "clock" {
		p.began = p.w.ZK.Now
	}
	if err := f(p, s); err != nil {
		p.fail("%s: %v", s.Do, err)
		return
	}
	if !s.Hold && s.Do != "expect" && s.Do != "mark-requests" {
		p.settle()
	}
}

// active returns the active controller, or nil.
func (p *player) active() *sim.Candidate { return p.w.Active() }

// reported returns the problems from decode and tool steps and the controllers' log entries.
func (p *player) reported() []problem {
	out := slices.Clone(p.problems)
	for _, n := range p.w.Notes {
		// Routine transitions name every partition, and would pass for a report about it.
		l, ok := n.(sim.Logged)
		routine := strings.HasPrefix(l.Message, logmsg.StateChange) || l.Fields["topic_partitions"] != nil
		if ok && l.Level <= logrus.InfoLevel && !routine {
			out = append(out, problem{l.Level, logText(l, fieldsOf(l.Fields))})
		}
	}
	return out
}

// logText formats the message and the named fields, plus topic-partition if the entry has both.
func logText(l sim.Logged, fields []string) string {
	var b strings.Builder
	b.WriteString(l.Message)
	for _, k := range fields {
		fmt.Fprintf(&b, " %s=%v", k, l.Fields[k])
	}
	topic, hasTopic := l.Fields["topic"]
	if n, ok := l.Fields["partition"]; ok && hasTopic {
		fmt.Fprintf(&b, " %v-%v", topic, n)
	}
	return b.String()
}

// epochOf translates a broker epoch of the case into the run's.
func (p *player) epochOf(e int64) int64 {
	if z, ok := p.epochs[e]; ok {
		return z
	}
	return e
}

func text(raw json.RawMessage) (data []byte, err error) {
	if len(raw) == 0 || string(raw) == "null" {
		return nil, nil
	}
	var s string
	if err := json.Unmarshal(raw, &s); err != nil {
		return nil, fmt.Errorf("data %.40s is not text", raw)
	}
	return []byte(s), nil
}
