package role

import (
	"fmt"
	"slices"
	"time"
)

// None of these delays a recovery: a broker's answer ends every wait but that for a Straggler.
const (
	// Straggler is how long a vacant role waits for further answers once a broker has answered.
	Straggler = 250 * time.Millisecond
	// Vacancy is how long the role must stay vacant to show that no other candidate wants it.
	Vacancy = 2 * time.Second
	// Startup is how long a broker may take from its registration to its first answer or election.
	Startup = 5 * time.Second
	// Patience is how long the holder may reach no broker. By default, dead ones are gone after 18 seconds.
	Patience = 20 * time.Second
)

// Decide returns what the candidate does now. In this order:
//
//  1. It lets the first attempts to ask the brokers end.
//  2. It stays away if it would do harm, unless the cluster would be worse off without it.
//  3. If it reaches a broker, it leads.
//  4. Otherwise it lets the other candidates go first, and takes nothing on a guess.
func Decide(s Situation) Verdict {
	if s.Rebuilding { // a controller would complete the half-written topics with leaders of its own choice
		return Verdict{Stance: Refuse, Closed: true, Reasons: []Reason{{"recovery", "a recovery is unfinished",
			`let "zkcontroller recover build" finish, or run it again`, Barred}}}
	}
	v := Verdict{Reasons: s.harms()}
	has := func(w Weight) bool {
		return slices.ContainsFunc(v.Reasons, func(r Reason) bool { return r.Weight == w })
	}
	// Whoever leads, the cluster's ACLs must not be bypassed.
	v.Closed = !s.Self.AllowUnsafe && slices.ContainsFunc(v.Reasons, func(r Reason) bool { return r.Subject == authorizerSubject })
	switch {
	case s.Holder != We && s.answersUnderWay():
		return Verdict{Stance: Wait, Asking: true, Closed: v.Closed}
	case has(Harm) && !s.Self.AllowUnsafe && s.starting():
		// The first answer may show that there is no harm, or that nobody else can lead.
		return Verdict{Stance: s.unlessHolder(Wait), Closed: v.Closed}
	case has(Harm) && !s.Self.AllowUnsafe:
		v.Stance, v.Closed = Refuse, true
		if s.Holder != We && s.mayAnswer() {
			v.Stance = Wait // keeps --take-over
		}
		return v
	case !slices.ContainsFunc(s.Brokers, Broker.Reached) && !has(Harm):
		var reasons []Reason
		v.Stance, reasons = s.withoutContact()
		v.Reasons = append(v.Reasons, reasons...)
	}
	if s.Self.AllowUnsafe {
		v.Stance = Lead
		for i, r := range v.Reasons {
			if r.Weight != LesserEvil {
				v.Reasons[i].Weight = Overridden
			}
		}
	}
	return v
}

func (s Situation) unlessHolder(stance Stance) Stance {
	if s.Holder == We {
		return Lead
	}
	return stance
}

func (s Situation) deposing() bool { return s.Self.TakeOver && s.Holder == Other }

// answersUnderWay reports whether a first attempt is worth waiting for. Where brokers disagree the cautious value
// wins, so every answer counts. But only a takeover can afford to wait for a broker that may be dead.
func (s Situation) answersUnderWay() bool {
	hurry := !s.deposing() && slices.ContainsFunc(s.Brokers, Broker.Reached)
	return slices.ContainsFunc(s.Brokers, func(b Broker) bool { return b.Contact == Asking && (!hurry || b.Silent < Straggler) })
}

// starting reports whether nothing is known but registrations, of which one is too young to be judged.
func (s Situation) starting() bool {
	return !slices.ContainsFunc(s.Brokers, func(b Broker) bool { return b.Reached() || b.Settings != nil }) &&
		slices.ContainsFunc(s.Brokers, func(b Broker) bool { return b.Contact != Mismatch && b.Silent < Startup })
}

// mayAnswer reports whether the first answer is still to be expected: from a broker that is slow, or from one that
// takes the place of a dead one.
func (s Situation) mayAnswer() bool {
	return !slices.ContainsFunc(s.Brokers, Broker.Reached) && slices.ContainsFunc(s.Brokers, func(b Broker) bool {
		return b.Contact == Asking || b.Contact == Slow || b.Contact == Unreachable && !b.Alive && !b.ByHand ||
			b.Contact == LockedOut && b.Silent < Startup
	})
}

// withoutContact decides for a candidate that reaches no broker. It would do no harm, since it takes no replica out
// of an ISR without a witness (controller/witness.go). The question is whether somebody else should lead.
//
// Standbys leave no trace in ZooKeeper, and a broker that cannot be reached cannot say whether it is a candidate.
// The only test for another candidate is therefore to leave the role vacant for a moment.
func (s Situation) withoutContact() (Stance, []Reason) {
	guess := s.HasTopics && !s.VersionKnown
	if len(s.Brokers) == 0 {
		if !guess || s.Holder == We {
			return Lead, nil
		}
		if s.Holder == Other && !s.deposing() {
			return Wait, nil // not worth a word while another controller works
		}
		return Wait, []Reason{{Connection, "the cluster has topics, and no broker is registered that could tell its protocol version",
			"start a broker, or give --inter-broker-protocol-version", Doubt}}
	}

	silent, byHand := s.Brokers[0].Silent, true
	for _, b := range s.Brokers {
		silent, byHand = min(silent, b.Silent), byHand && b.ByHand
	}
	worthWaitingFor := func(b Broker) bool {
		if b.Contact == LockedOut {
			return b.Silent < Startup // harms will tell
		}
		// A dead broker will be replaced by one that tells the protocol version.
		return guess && !b.Alive && !b.ByHand && b.Contact != Mismatch
	}
	switch {
	case s.deposing() && !s.mayAnswer():
		return Refuse, s.cannotConnect(Harm)
	case s.deposing():
		return Wait, s.cannotConnect(Doubt)
	case byHand:
		return Lead, nil
	case s.Holder == We && (silent < Patience || s.Self.AwaitsWitness): // a successor would not know who has failed
		return Lead, nil
	case s.Holder == We && silent-s.Since < Patience:
		return Refuse, s.cannotConnect(Harm)
	case s.Holder == We: // the term began with a vacancy that came after all patience
		return Lead, s.cannotConnect(LesserEvil)
	case silent < Vacancy:
		return Wait, nil
	case s.Holder == Nobody && s.Since >= Vacancy && !slices.ContainsFunc(s.Brokers, worthWaitingFor):
		return Lead, s.cannotConnect(LesserEvil)
	}
	return Wait, s.cannotConnect(Doubt)
}

func (s Situation) cannotConnect(w Weight) []Reason {
	first := s.Brokers[0]
	return []Reason{{Connection, fmt.Sprintf("it cannot connect to any broker (broker %d: %v)", first.ID, first.Err), connectionRemedy, w}}
}
