package role

import (
	"fmt"
	"slices"
	"time"
)

// None of these delays a recovery: a broker's answer ends every wait but LateAnswerWait.
const (
	// LateAnswerWait is how long a vacant role waits for further answers once a broker has answered.
	LateAnswerWait = 250 * time.Millisecond
	// VacancyWait is how long the role must stay vacant to show that no other candidate wants it.
	VacancyWait = 2 * time.Second
	// StartupWait is how long a broker may take from its registration to its first answer or election.
	StartupWait = 5 * time.Second
	// SilenceLimit is how long the holder may reach no broker. By default, dead ones are gone after 18 seconds.
	SilenceLimit = 20 * time.Second
)

// Decide returns what the candidate does now. In this order:
//
//  1. It lets the first attempts to ask the brokers end.
//  2. It stays away if it would do harm, unless the cluster would be worse off without it.
//  3. If it reaches a broker, it leads.
//  4. Otherwise it lets the other candidates go first, and takes nothing on a guess.
//
// But it keeps the role, whatever speaks against that, while its guard against lost disks is needed.
func Decide(s Situation) Decision {
	if s.Rebuilding { // a controller would complete the half-written topics with leaders of its own choice
		return Decision{Action: Refuse, Closed: true, Reasons: []Reason{{"recovery", "a recovery is unfinished",
			`let "zkcontroller recover build" finish, or run it again`, Forbidden}}}
	}
	v := Decision{Reasons: s.harms()}
	has := func(w Severity) bool {
		return slices.ContainsFunc(v.Reasons, func(r Reason) bool { return r.Severity == w })
	}
	// Whoever leads, the cluster's ACLs and logins must not be bypassed.
	bypasses := func(r Reason) bool { return r.Subject == authorizerSubject || r.Subject == loginSubject }
	v.Closed = !s.Self.AllowUnsafe && slices.ContainsFunc(v.Reasons, bypasses)
	switch {
	case s.Holder == We && s.Self.GuardNeeded:
		for i := range v.Reasons {
			v.Reasons[i].Severity = Outweighed
		}
		v.Action = Lead
		return v
	case s.Holder != We && s.answersUnderWay():
		return Decision{Action: Wait, Asking: true, Closed: v.Closed}
	case has(Harm) && !s.Self.AllowUnsafe && s.starting():
		// The first answer may show that there is no harm, or that nobody else can lead.
		return Decision{Action: s.unlessHolder(Wait), Closed: v.Closed}
	case has(Harm) && !s.Self.AllowUnsafe:
		v.Action, v.Closed = Refuse, true
		if s.Holder != We && s.mayAnswer() {
			v.Action = Wait // keeps --take-over
		}
		return v
	case !slices.ContainsFunc(s.Brokers, Broker.Reached) && !has(Harm):
		var reasons []Reason
		v.Action, reasons = s.withoutContact()
		v.Reasons = append(v.Reasons, reasons...)
	}
	if s.Self.AllowUnsafe {
		v.Action = Lead
		for i, r := range v.Reasons {
			if r.Severity != Tolerated {
				v.Reasons[i].Severity = Overridden
			}
		}
	}
	return v
}

func (s Situation) unlessHolder(action Action) Action {
	if s.Holder == We {
		return Lead
	}
	return action
}

func (s Situation) takingOver() bool { return s.Self.TakeOver && s.Holder == Other }

// answersUnderWay reports whether a first attempt is worth waiting for. Where brokers disagree the cautious value
// wins, so every answer counts. But only a takeover can afford to wait for a broker that may be dead.
func (s Situation) answersUnderWay() bool {
	hurry := !s.takingOver() && slices.ContainsFunc(s.Brokers, Broker.Reached)
	return slices.ContainsFunc(s.Brokers, func(b Broker) bool { return b.Contact == Asking && (!hurry || b.Silent < LateAnswerWait) })
}

// starting reports whether nothing is known but registrations, of which one is too young to be judged.
func (s Situation) starting() bool {
	return !slices.ContainsFunc(s.Brokers, func(b Broker) bool { return b.Reached() || b.Settings != nil }) &&
		slices.ContainsFunc(s.Brokers, func(b Broker) bool { return b.Contact != Mismatch && b.Silent < StartupWait })
}

// mayAnswer reports whether the first answer is still to be expected: from a broker that is slow, or from one that
// takes the place of a dead one.
func (s Situation) mayAnswer() bool {
	return !slices.ContainsFunc(s.Brokers, Broker.Reached) && slices.ContainsFunc(s.Brokers, func(b Broker) bool {
		return b.Contact == Asking || b.Contact == Slow || b.Contact == Unreachable && !b.Alive && !b.ByHand ||
			b.Contact == LoginFailed && b.Silent < StartupWait
	})
}

// withoutContact decides for a candidate that reaches no broker. It would do no harm, since it takes no replica out
// of an ISR without a witness (internal/controllerparts/witness). The question is whether somebody else should lead.
//
// Standbys leave no trace in ZooKeeper, and a broker that cannot be reached cannot say whether it is a candidate.
// The only test for another candidate is therefore to leave the role vacant for a moment.
func (s Situation) withoutContact() (Action, []Reason) {
	guess := s.HasTopics && !s.VersionKnown
	if len(s.Brokers) == 0 {
		if !guess || s.Holder == We {
			return Lead, nil
		}
		if s.Holder == Other && !s.takingOver() {
			return Wait, nil // not worth a word while another controller works
		}
		return Wait, []Reason{{Connection, "the cluster has topics, and no broker is registered that could tell its protocol version",
			"start a broker, or give --inter-broker-protocol-version", Unknown}}
	}

	silent, byHand := s.Brokers[0].Silent, true
	for _, b := range s.Brokers {
		silent, byHand = min(silent, b.Silent), byHand && b.ByHand
	}
	worthWaitingFor := func(b Broker) bool {
		if b.Contact == LoginFailed {
			return b.Silent < StartupWait // harms will tell
		}
		// A dead broker will be replaced by one that tells the protocol version.
		return guess && !b.Alive && !b.ByHand && b.Contact != Mismatch
	}
	switch {
	case s.takingOver() && !s.mayAnswer():
		return Refuse, s.cannotConnect(Harm)
	case s.takingOver():
		return Wait, s.cannotConnect(Unknown)
	case byHand:
		return Lead, nil
	case s.Holder == We && (silent < SilenceLimit || s.Self.mustNotYield()):
		return Lead, nil
	case s.Holder == We && silent-s.Since < SilenceLimit:
		return Refuse, s.cannotConnect(Harm)
	case s.Holder == We: // the term began with a vacancy, after that limit: nobody else wants the role
		return Lead, s.cannotConnect(Tolerated)
	case silent < VacancyWait:
		return Wait, nil
	case s.Holder == Nobody && s.Since >= VacancyWait && !slices.ContainsFunc(s.Brokers, worthWaitingFor):
		return Lead, s.cannotConnect(Tolerated)
	}
	return Wait, s.cannotConnect(Unknown)
}

func (s Situation) cannotConnect(w Severity) []Reason {
	first := s.Brokers[0]
	return []Reason{{Connection, fmt.Sprintf("it cannot connect to any broker (broker %d: %v)", first.ID, first.Err), connectionRemedy, w}}
}
