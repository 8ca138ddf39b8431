package role

import (
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/kafka"
)

const second = time.Second

type edit = func(*Situation)

// answered returns a broker of Kafka 3.9 with the given keys and values.
func answered(settings ...string) Broker {
	b := Broker{Listeners: []string{"PLAINTEXT"}, Version: 5,
		Settings: map[string]string{"inter.broker.protocol.version": "3.9-IV0", "security.inter.broker.protocol": "PLAINTEXT"}}
	for i := 0; i < len(settings); i += 2 {
		b.Settings[settings[i]] = settings[i+1]
	}
	return b
}

// silent returns a broker that has never answered.
func silent(c Contact, d time.Duration) Broker {
	return Broker{Listeners: []string{"PLAINTEXT"}, Version: 5, Contact: c, Silent: d}
}

func (b Broker) lost(d time.Duration) Broker { b.Contact, b.Silent = Unreachable, d; return b }
func (b Broker) noCandidate() Broker         { b.NoCandidate = true; return b }
func (b Broker) byHand() Broker              { b.ByHand = true; return b }
func (b Broker) alive() Broker               { b.Alive = true; return b }
func (b Broker) external() Broker            { b.Listeners = []string{"PLAINTEXT", "EXTERNAL"}; return b }

func held(by Holder, since time.Duration) edit {
	return func(s *Situation) { s.Holder, s.Since = by, since }
}
func former(b Broker) edit  { return func(s *Situation) { s.Former = []Broker{b} } }
func noTopics(s *Situation) { s.HasTopics = false }
func known(s *Situation)    { s.VersionKnown = true }
func acls(s *Situation)     { s.ACLZnodes = true }
func hidden(s *Situation)   { s.Self.Listeners = nil }
func secured(s *Situation)  { s.Self.Authorizer = true }
func awaiting(s *Situation) { s.Self.AwaitsWitness = true }
func unsafe(s *Situation)   { s.Self.AllowUnsafe = true }
func takeOver(s *Situation) { s.Self.TakeOver, s.Holder = true, Other }

func (v Decision) brief() string {
	words := []string{[]string{"lead", "wait", "refuse"}[v.Action]}
	if v.Asking {
		words = append(words, "asking")
	}
	if v.Closed {
		words = append(words, "closed")
	}
	for _, r := range v.Reasons {
		words = append(words, r.Subject+":"+[]string{"harm", "unknown", "tolerated", "overridden"}[r.Severity])
	}
	return strings.Join(words, " ")
}

func TestDecide(t *testing.T) {
	type brokers = []Broker
	type edits = []edit
	active, vacant := held(We, time.Hour), held(Nobody, time.Hour)
	guarded, policy := answered("authorizer.class.name", "A"), answered("alter.config.policy.class.name", "P")
	// Unless a row says otherwise, the cluster has topics and the role has just become vacant.
	for _, c := range []struct {
		name    string
		brokers brokers
		edits   edits
		want    string
	}{
		{"an answer", brokers{answered()}, nil, "lead"},
		{"one answer among dead brokers", brokers{silent(Unreachable, 0), answered()}, nil, "lead"},
		{"a broker before 0.11", brokers{silent(NoSettings, 0)}, nil, "lead"},
		{"no right to ask", brokers{silent(Denied, 0)}, edits{secured}, "lead"},

		{"no answer yet", brokers{silent(Asking, 4*second)}, nil, "wait asking"},
		{"no answer yet, and active", brokers{silent(Asking, 0)}, edits{active}, "lead"},
		{"a second answer under way", brokers{answered(), silent(Asking, 0)}, nil, "wait asking"},
		{"a second answer that is late", brokers{answered(), silent(Asking, LateAnswerWait)}, nil, "lead"},
		{"a takeover waits for that", brokers{answered(), silent(Asking, 4*second)}, edits{takeOver}, "wait asking"},

		{"a new cluster", nil, edits{noTopics}, "lead"},
		{"topics and no broker", nil, edits{vacant}, "wait connection:unknown"},
		{"the same, on standby", nil, edits{held(Other, 0)}, "wait"},
		{"the same, with a takeover", nil, edits{takeOver}, "wait connection:unknown"},
		{"the same, with the version", nil, edits{known}, "lead"},
		{"the same, and active", nil, edits{active}, "lead"},
		{"the same, and unsafe", nil, edits{unsafe}, "lead connection:overridden"},

		{"dead brokers", brokers{silent(Unreachable, 40*second)}, edits{vacant}, "wait connection:unknown"},
		{"dead brokers, with the version", brokers{silent(Unreachable, VacancyWait)}, edits{vacant, known}, "lead connection:tolerated"},
		{"dead brokers, and unsafe", brokers{silent(Unreachable, 40*second)}, edits{unsafe, takeOver}, "lead connection:overridden"},
		{"sessions that last long", brokers{silent(Unreachable, time.Hour)}, edits{vacant}, "wait connection:unknown"},
		{"too long to be dead", brokers{silent(Unreachable, 20*second).alive()}, edits{vacant}, "lead connection:tolerated"},
		{"a broker that starts", brokers{silent(Unreachable, second)}, edits{vacant, known}, "wait"},
		{"a new broker that is slow", brokers{silent(Slow, SilenceLimit)}, edits{vacant}, "wait connection:unknown"},
		{"a persistent registration", brokers{silent(Unreachable, 0).byHand()}, nil, "lead"},
		{"a persistent registration, and active", brokers{silent(Unreachable, time.Minute).byHand()}, edits{active}, "lead"},
		{"silence without topics", brokers{silent(Unreachable, VacancyWait)}, edits{vacant, noTopics}, "lead connection:tolerated"},

		{"a firewall, on standby", brokers{silent(Unreachable, time.Hour)}, edits{held(Other, time.Hour)}, "wait connection:unknown"},
		{"a firewall, at an election", brokers{silent(Unreachable, time.Hour)}, nil, "wait connection:unknown"},
		{"a firewall, and nobody else", brokers{answered().lost(SilenceLimit)}, edits{held(Nobody, VacancyWait), known}, "lead connection:tolerated"},
		{"a short silence, and active", brokers{answered().lost(18 * second)}, edits{active}, "lead"},
		{"a long one", brokers{answered().lost(SilenceLimit)}, edits{active}, "refuse connection:harm"},
		{"a long one, while a failure waits", brokers{answered().lost(time.Minute)}, edits{active, awaiting}, "lead"},
		{"a long one, but for a new broker", brokers{answered().lost(time.Minute), silent(Unreachable, second)}, edits{active}, "lead"},
		{"it has stepped in early", brokers{answered().lost(SilenceLimit)}, edits{held(We, 15*second)}, "refuse connection:harm"},
		{"it has offered the role", brokers{answered().lost(time.Hour + SilenceLimit)}, edits{active}, "lead connection:tolerated"},

		{"a takeover from slow brokers", brokers{silent(Slow, time.Hour)}, edits{takeOver, known}, "wait connection:unknown"},
		{"a takeover from dead brokers", brokers{silent(Unreachable, 40*second)}, edits{takeOver}, "wait connection:unknown"},
		{"a takeover through a firewall", brokers{silent(Unreachable, 20*second).alive()}, edits{takeOver}, "refuse connection:harm"},

		{"a first failed login", brokers{silent(LoginFailed, VacancyWait)}, edits{vacant, noTopics}, "wait connection:unknown"},
		{"a first failed login at a takeover", brokers{silent(LoginFailed, 0)}, edits{takeOver}, "wait connection:unknown"},
		{"wrong credentials", brokers{silent(LoginFailed, StartupWait)}, edits{vacant}, "refuse closed connection:harm"},
		{"another protocol", brokers{silent(Mismatch, 0)}, edits{vacant}, "refuse closed connection:harm"},

		{"no listener", brokers{answered()}, edits{hidden, active}, "refuse closed listener:harm"},
		{"no listener, and nobody else", brokers{answered().noCandidate()}, edits{hidden}, "lead listener:tolerated"},
		{"no listener, and one candidate", brokers{answered().noCandidate(), answered()}, edits{hidden}, "refuse closed listener:harm"},
		{"no listener before 2.7", brokers{answered("inter.broker.protocol.version", "2.6").external()}, edits{hidden}, "lead"},
		{"no listener, and the first broker starts", brokers{silent(Unreachable, second)}, edits{hidden, active}, "lead"},
		{"no listener, and a further broker starts", brokers{answered().noCandidate(), silent(Slow, StartupWait)}, edits{hidden, active}, "lead listener:tolerated"},
		{"no listener for the brokers that were", nil, edits{hidden, known, former(answered())}, "refuse closed listener:harm"},
		{"no listener, and unsafe", brokers{answered()}, edits{hidden, unsafe}, "lead listener:overridden"},
		{"another control plane", brokers{answered("control.plane.listener.name", "external").external()}, nil, "refuse closed listener:harm"},

		{"a listener for clients", brokers{answered().external()}, nil, "refuse closed clients:harm"},
		{"a control plane before 2.7", brokers{answered("inter.broker.protocol.version", "2.6", "control.plane.listener.name", "EXTERNAL").external()}, nil, "lead"},
		{"that only one broker has", brokers{answered().external(), answered()}, nil, "lead"},
		{"and nobody else", brokers{answered().external().noCandidate()}, nil, "lead clients:tolerated"},

		{"ACL znodes alone", nil, edits{acls, noTopics}, "refuse closed authorizer:harm"},
		{"ACL znodes and an answer", brokers{answered()}, edits{acls, active}, "lead"},
		{"ACL znodes and an old broker", brokers{silent(NoSettings, 0)}, edits{acls}, "refuse closed authorizer:harm"},
		{"ACL znodes keep a takeover that waits", brokers{silent(Slow, time.Minute)}, edits{acls, takeOver}, "wait closed authorizer:harm"},
		{"an authorizer", brokers{answered(), guarded}, nil, "refuse closed authorizer:harm"},
		{"an authorizer here too", brokers{guarded}, edits{secured, acls}, "lead"},
		{"an authorizer, and nobody else", brokers{guarded.noCandidate()}, nil, "lead closed authorizer:tolerated"},
		{"an authorizer, and unsafe", brokers{guarded}, edits{unsafe}, "lead authorizer:overridden"},
		{"an authorizer that refuses", brokers{silent(Denied, 0)}, nil, "refuse closed authorizer:harm"},
		{"a policy", brokers{policy}, nil, "refuse closed policy:harm"},
		{"a policy, and nobody else", brokers{policy.noCandidate()}, nil, "lead policy:tolerated"},
	} {
		s := Situation{Self: Self{Listeners: []string{"PLAINTEXT"}}, Brokers: c.brokers, HasTopics: true}
		for i := range s.Brokers {
			s.Brokers[i].ID = kafka.BrokerID(i + 1)
		}
		for _, edit := range c.edits {
			edit(&s)
		}
		if got := Decide(s).brief(); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

// The caller has no way to make the holder wait, and must not bypass ACLs whatever else is the case.
func TestInvariants(t *testing.T) {
	times := []time.Duration{0, VacancyWait, StartupWait, SilenceLimit, time.Hour}
	flags := []edit{noTopics, known, acls, hidden, func(s *Situation) { s.Self.TakeOver = true },
		func(s *Situation) { s.Brokers[0].Settings = answered("authorizer.class.name", "A").Settings },
		func(s *Situation) { s.Brokers[0].NoCandidate = s.Brokers[0].Settings != nil }}
	for contact := NoSettings; contact <= Mismatch; contact++ {
		for n := range 3 * len(times) * len(times) {
			for set := range 1 << len(flags) {
				s := Situation{Self: Self{Listeners: []string{"PLAINTEXT"}}, HasTopics: true, Holder: Holder(n % 3), Since: times[n/3%len(times)],
					Brokers: []Broker{silent(contact, times[n/3/len(times)])}}
				for i, flag := range flags {
					if set>>i&1 == 1 {
						flag(&s)
					}
				}
				v, b := Decide(s), s.Brokers[0]
				for what, broken := range map[string]bool{
					"the holder waits":           s.Holder == We && v.Action == Wait,
					"a refusal without a reason": v.Action == Refuse && !v.Declines(),
					"a blind takeover":           s.takingOver() && !b.Reached() && v.Action == Lead,
					"a way around the ACLs":      s.visible() && b.Settings != nil && !v.Closed,
				} {
					if broken {
						t.Fatalf("%s: %+v", what, s)
					}
				}
			}
		}
	}
}
