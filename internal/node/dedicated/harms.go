package dedicated

import (
	"slices"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/rules/role"
)

// report logs the reasons of a decision, each once while it lasts.
func (f *Preflight) report(v role.Decision) {
	for _, old := range f.decision.Reasons {
		if !slices.ContainsFunc(v.Reasons, func(r role.Reason) bool { return r.Subject == old.Subject }) {
			delete(f.said, old.Subject)
		}
	}
	for _, r := range v.Reasons {
		// The text of a connection's error varies from one attempt to the next.
		if r.Subject == role.Connection && slices.ContainsFunc(f.decision.Reasons, func(old role.Reason) bool {
			return old.Subject == r.Subject && old.Severity == r.Severity && old.Remedy == r.Remedy
		}) {
			continue
		}
		switch r.Severity {
		case role.Harm:
			f.say(r.Subject, logrus.ErrorLevel, "staying on standby, because "+r.Why, r.Remedy+"; --allow-unsafe overrides this check")
		case role.Forbidden:
			f.say(r.Subject, logrus.ErrorLevel, "staying on standby, because "+r.Why, r.Remedy)
		case role.Unknown:
			f.say(r.Subject, logrus.WarnLevel, "waiting for a broker's answer, because "+r.Why, r.Remedy)
		case role.Tolerated:
			f.say(r.Subject, logrus.WarnLevel, "going on because nobody else can lead, although "+r.Why, r.Remedy)
		case role.Overridden:
			f.say(r.Subject, logrus.WarnLevel, "going on because of --allow-unsafe, although "+r.Why, r.Remedy)
		}
	}
	if v.Closed && v.Action == role.Lead && len(v.Reasons) > 0 && len(f.o.Advertised) > 0 {
		f.say("closed", logrus.ErrorLevel, "the listeners serve no request, because they would bypass the brokers' ACLs or logins: leaders are elected, but ISR changes and clients' requests to the controller fail",
			"give this controller the brokers' authorizer and security settings")
	} else {
		delete(f.said, "closed")
	}
	if f.decision.Declines() && v.Action == role.Lead && len(v.Reasons) == 0 {
		f.o.Log.Info("nothing keeps this controller on standby any more")
	}
}

// warnOfLimits warns of what will not work, but loses no data.
func (f *Preflight) warnOfLimits(brokers []brokerFacts) {
	visible := len(f.o.Advertised) > 0
	if visible && !f.o.Rules.Register && slices.ContainsFunc(brokers, func(b brokerFacts) bool { return b.before3 }) {
		f.say("shutdown", logrus.WarnLevel, "brokers up to Kafka 2.8 cannot do a controlled shutdown under this controller: their partitions get new leaders only after they have stopped",
			"give --register; see docs/running.md")
	}
	if visible && f.o.Rack == "" && slices.ContainsFunc(brokers, func(b brokerFacts) bool { return b.HasRack }) {
		f.say("rack", logrus.WarnLevel, "the brokers have racks and this controller has none: Kafka's brokers and tools may refuse to assign replicas to new topics",
			"give --rack with the name of one of the brokers' racks")
	}
}

// warnOfMissingListener is for brokers before protocol version 2.7. Later ones lose more, which role.Decide reports.
func (f *Preflight) warnOfMissingListener(s role.Situation) {
	writesISRs := func(b role.Broker) bool { return b.Reached() && !b.SendsISRChanges() }
	if i := slices.IndexFunc(s.Brokers, writesISRs); i >= 0 && len(f.o.Advertised) == 0 {
		f.say("no listener", logrus.WarnLevel, "this controller has no listener, so brokers cannot do a controlled shutdown under it: their partitions get new leaders only after they have stopped",
			"give --listener "+s.Brokers[i].ControlListener()+"://HOST:PORT, an address that the brokers can reach; Kafka's brokers up to 2.8 also need --register")
	}
}

// noteDesertion warns when the last registration ends, which looks the same whether the brokers are dead or still serve.
func (f *Preflight) noteDesertion(s role.Situation) {
	deserted := len(s.Brokers) == 0 && len(s.Former) > 0 && s.HasTopics
	wasDeserted := f.deserted.Swap(deserted)
	if deserted && !wasDeserted && s.Holder == role.We {
		f.o.Log.WithField("remedy", "start the brokers, or repair their link to ZooKeeper; leave this controller running").
			Warn("no broker is registered any more. Brokers that have only lost ZooKeeper still serve, so the ISRs stay whole, and clients that ask this controller for metadata are sent away")
	}
}
