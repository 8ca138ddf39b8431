package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/security/sasl"
	"github.com/zkcontroller/zkcontroller/internal/security/tlsconn"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/wire"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// featureRegistration is the version of the registrations that brokers write from protocol version 2.7 on.
const featureRegistration = 5

// harm is a reason to stay on standby. The zero value is none.
type harm struct {
	why, remedy string
	lesser      bool // the cluster would be worse off without this controller, so it only warns
}

// harms returns the result of every check, by its subject.
func (f *preflight) harms(brokers []brokerFacts, hasACLs bool) map[string]harm {
	return map[string]harm{"listener": f.missingListener(brokers), "authorizer": f.missingAuthorizer(brokers, hasACLs),
		"policy": f.missingPolicy(brokers), "security": f.unusableBrokers(brokers), "connection": f.unreachableBrokers(brokers)}
}

// missingListener checks that leaders can send their ISR changes here.
func (f *preflight) missingListener(brokers []brokerFacts) harm {
	for _, b := range brokers {
		usesAlterPartition := b.Version >= featureRegistration
		if v, err := kafka.ParseProtocolVersion(b.settings[versionKey]); err == nil {
			usesAlterPartition = v.AtLeast(kafka.V2_7IV2)
		}
		name := strings.ToUpper(cmp.Or(b.settings["control.plane.listener.name"], b.settings["inter.broker.listener.name"], b.settings["security.inter.broker.protocol"]))
		served := slices.ContainsFunc(f.p.advertised, func(e kafka.Endpoint) bool { return name == "" || strings.EqualFold(e.Listener, name) })
		if usesAlterPartition && !served {
			// Emulated brokers that are no candidates would be left without any controller.
			noCandidates := !slices.ContainsFunc(brokers, func(b brokerFacts) bool { return !b.noCandidate })
			remedy := fmt.Sprintf("give --listener %s://HOST:PORT, an address that the brokers can reach", cmp.Or(name, "PLAINTEXT"))
			if s := f.p.o.Security.Control(); s != nil && s.SASL != nil && s.SASL.Name() == sasl.GSSAPI {
				remedy = "leave the role to the brokers: a listener of zkcontroller cannot accept Kerberos, so it leads such a cluster only before protocol version 2.7-IV2"
			}
			return harm{fmt.Sprintf("the brokers send ISR changes to the controller (AlterPartition), and this one has no %s: no ISR could shrink or grow",
				strings.TrimSpace("listener "+name)), remedy, noCandidates}
		}
	}
	return harm{}
}

// missingAuthorizer checks that the controller's listeners are no way around the cluster's ACLs. A hidden
// controller has none, but must not be a stranger to the brokers.
func (f *preflight) missingAuthorizer(brokers []brokerFacts, hasACLs bool) harm {
	const remedy = "put the brokers' authorizer.class.name, super.users and other security keys into the file of --config"
	const open = " and this controller has none: any client of its listeners could change or delete topics and quotas"
	if f.p.o.access.authorizer != nil {
		return harm{}
	}
	visible := len(f.p.advertised) > 0
	if visible && hasACLs { // an authorizer creates these znodes when it starts
		return harm{"the cluster has an authorizer (" + zkpaths.ACLs + " is not empty)" + open,
			remedy + ", or delete " + zkpaths.ACLs + " if the cluster no longer uses ACLs", false}
	}
	for _, b := range brokers {
		denied := errors.Is(b.err, kafka.ClusterAuthorizationFailed)
		if visible && (denied || b.settings["authorizer.class.name"] != "") {
			return harm{"the brokers have an authorizer" + open, remedy, false}
		}
		if denied {
			return harm{"the brokers have an authorizer that refuses this controller", remedy + ", and make its principal a super user", false}
		}
	}
	return harm{}
}

// missingPolicy checks for Java classes that the brokers apply to requests which this controller would answer.
func (f *preflight) missingPolicy(brokers []brokerFacts) harm {
	for _, b := range brokers {
		for _, key := range []string{"create.topic.policy.class.name", "alter.config.policy.class.name"} {
			if class := b.settings[key]; class != "" && len(f.p.advertised) > 0 {
				return harm{fmt.Sprintf("the brokers have %s=%s, and this controller cannot load Java classes: it would accept what the policy forbids", key, class),
					"leave the role to the brokers, or remove the policy from them", false}
			}
		}
	}
	return harm{}
}

// unusableBrokers checks that some broker has a listener on which it would understand this controller.
func (f *preflight) unusableBrokers(brokers []brokerFacts) (h harm) {
	for _, b := range slices.Backward(brokers) {
		_, err := f.brokers.endpoint(b.Broker)
		if err == nil {
			return harm{}
		}
		h = harm{fmt.Sprintf("it could not send requests to any broker (broker %d: %v)", b.ID, err),
			"put the brokers' inter.broker.listener.name, listener.security.protocol.map and security keys into the file of --config", false}
	}
	return h
}

// unreachableBrokers checks that some broker lets this controller in. A broker that is only starting refuses
// connections too, so that alone holds back nothing but a takeover.
func (f *preflight) unreachableBrokers(brokers []brokerFacts) harm {
	lockedOut := func(b brokerFacts) bool {
		_, login := errors.AsType[*wire.AuthError](b.err)
		_, tls := errors.AsType[*tlsconn.Error](b.err)
		return login || tls
	}
	all := func(is func(brokerFacts) bool) bool {
		return len(brokers) > 0 && !slices.ContainsFunc(brokers, func(b brokerFacts) bool { return b.settings != nil || !is(b) })
	}
	f.deposing = f.deposing && all(func(b brokerFacts) bool { return !b.connected || lockedOut(b) })
	if !f.deposing && !all(func(b brokerFacts) bool { return lockedOut(b) && b.silent }) || f.unusableBrokers(brokers) != (harm{}) {
		return harm{}
	}
	return harm{fmt.Sprintf("it cannot connect to any broker (broker %d: %v)", brokers[0].ID, brokers[0].err),
		"check that this host reaches the brokers' listeners, and the credentials in the file of --config", false}
}

// warnOfLimits warns of what will not work, but loses no data.
func (f *preflight) warnOfLimits(brokers []brokerFacts) {
	visible := len(f.p.advertised) > 0
	if visible && !f.p.o.Rules.Register && slices.ContainsFunc(brokers, func(b brokerFacts) bool { return b.before3 }) {
		f.say("shutdown", logrus.WarnLevel, "brokers up to Kafka 2.8 cannot do a controlled shutdown under this controller: their partitions get new leaders only after they have stopped",
			"give --register; see docs/running.md")
	}
	if visible && f.p.o.Rack == "" && slices.ContainsFunc(brokers, func(b brokerFacts) bool { return b.HasRack }) {
		f.say("rack", logrus.WarnLevel, "the brokers have racks and this controller has none: Kafka's brokers and tools may refuse to assign replicas to new topics",
			"give --rack with the name of one of the brokers' racks")
	}
}
