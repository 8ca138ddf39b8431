package requestfault

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Outcome is what the faults do to one request.
type Outcome struct {
	// Whole is the error of the whole request.
	Whole kafka.ErrorCode
	// Lose means that the connection is closed in place of the answer.
	Lose bool
	// Kill means that the request is its broker's last, and TooLate that it came after that one.
	Kill, TooLate bool
	// Applied has the faults that bring about a state. They have no error until Set.Confirm.
	Applied []Applied

	rules  rules
	behind map[Part]kafka.ErrorCode // batches that must not overtake a failed one
}

// rule is what one fault does to the parts in its scope. Without an error, they are served.
type rule struct {
	*fault
	sent kafka.ErrorCode
}

// rules are ordered: the first that has a part in its scope decides about it.
type rules []rule

// indexOf returns the rule that decides about p, or -1.
func (rs rules) indexOf(p Part) int {
	return slices.IndexFunc(rs, func(r rule) bool { return r.scope.has(p) })
}

// Fails reports whether the request or one of its parts gets an error.
func (o Outcome) Fails() bool {
	return o.Whole != kafka.NoError || len(o.behind) > 0 || slices.ContainsFunc(o.rules, func(r rule) bool { return r.sent != kafka.NoError })
}

// Withholds reports whether the client will not learn that its request has succeeded for a partition.
func (o *Outcome) Withholds(tp kafka.TopicPartition) bool {
	return o.Lose || slices.ContainsFunc(o.Applied, func(a Applied) bool {
		return a.Effect == CarryOut && a.decides(Part{Topic: tp.Topic, Partition: tp.Partition})
	})
}

// Kills returns Kill, for the packages that cannot import this one.
func (o *Outcome) Kills() bool { return o.Kill }

// ErrorOf returns the error for a part of the request, if any.
func (o Outcome) ErrorOf(p Part) kafka.ErrorCode {
	if o.Whole != kafka.NoError {
		return o.Whole
	}
	if code, ok := o.behind[p]; ok {
		return code
	}
	if i := o.rules.indexOf(p); i >= 0 {
		return o.rules[i].sent
	}
	return kafka.NoError
}

// Take returns the outcome for a request, and counts the request against the faults that cause it.
// The oldest fault that matches a part decides about it, so faults on the same requests take turns.
// A request whose response has no place for an error does not count as failed.
func (s *Set) Take(a Arrival) (o Outcome) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.isDying(a.Broker) {
		return Outcome{TooLate: true}
	}
	canAct := func(f *fault) bool {
		switch f.Op {
		case OpFail:
			return carries(a, f.code)
		case OpKill:
			return !f.misdirected(a)
		}
		return f.Op == OpLose
	}
	left := a // with the parts that no fault has taken
	left.Parts = slices.Clone(a.Parts)
	for _, f := range s.armed(a, canAct) {
		whole := !f.scope.splits(a.Parts)
		if len(o.rules) > 0 && (!f.matches(left) || whole && IsSessionError(f.code)) {
			continue
		}
		code := apierror.ForVersion(f.code, f.key, a.Request.GetVersion())
		o.rules = append(o.rules, rule{fault: f})
		switch {
		case f.Op == OpLose:
			o.Lose = true
		case f.Op == OpKill:
			o.Kill, o.Lose = true, o.Lose || !answeredBeforeDeath(a.Request)
			s.dying = append(s.dying, a.Broker)
		case f.applied():
			o.Applied = append(o.Applied, Applied{f.effect(), code, slices.Clone(o.rules), len(a.Parts) == 0, a.Broker, s.clears})
		case whole && len(o.rules) == 1:
			o.Whole = code
		default:
			o.rules[len(o.rules)-1].sent = code
		}
		s.count(f, a)
		left.Parts = slices.DeleteFunc(left.Parts, f.scope.has)
		if len(left.Parts) == 0 {
			break
		}
	}
	if req, ok := a.Request.(*kmsg.ProduceRequest); ok {
		o.behind = s.keepOrder(req, o.rules)
	}
	return o
}
