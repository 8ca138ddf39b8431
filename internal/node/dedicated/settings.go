package dedicated

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/settings"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/internal/rules/role"
	"github.com/zkcontroller/zkcontroller/internal/rules/setting"
	"github.com/zkcontroller/zkcontroller/internal/rules/topicplan"
	"github.com/zkcontroller/zkcontroller/kafka"
)

const (
	versionKey  = "inter.broker.protocol.version"
	deletionKey = "delete.topic.enable"
)

// adoption chooses the settings that a controller applies: the user's, or else the brokers', or else the defaults.
type adoption struct {
	given map[string]string
	say   func(subject string, level logrus.Level, message, remedy string)

	chosen   controller.Clearance // keeps its values while no broker answers
	adopted  map[string]string    // what chosen has from the brokers
	defaults []string             // KEY=VALUE for what it has from neither them nor the user
	unknown  []string             // see updateUnknown

	heard      bool // a broker has reported its settings, or none will
	sawProcess bool // a registration was not written by hand

	objectors map[kafka.BrokerID]brokerFacts // see updateDeletion

	files      map[kafka.BrokerID]settings.BrokerFile // see updateFiles
	wasUnclean bool                                   // see reportUnclean
}

func newAdoption(o controller.Options, given map[string]string, say func(string, logrus.Level, string, string)) adoption {
	return adoption{given: given, say: say, chosen: clearanceOf(o), adopted: map[string]string{},
		objectors: map[kafka.BrokerID]brokerFacts{}, files: map[kafka.BrokerID]settings.BrokerFile{}}
}

func clearanceOf(o controller.Options) controller.Clearance {
	return controller.Clearance{Version: o.Version, UncleanElection: o.UncleanElection, DeleteTopics: o.DeleteTopics,
		AutoRebalance: o.AutoRebalance, ImbalancePercent: o.ImbalancePercent, ImbalanceCheck: o.ImbalanceCheck,
		DefaultPartitions: o.DefaultPartitions, DefaultReplication: o.DefaultReplication, TieredStorage: o.TieredStorage}
}

// update chooses again. Where brokers disagree, as during a rolling restart, the more cautious value wins.
func (a *adoption) update(brokers []brokerFacts) {
	a.defaults = nil
	c := &a.chosen
	choose(a, brokers, versionKey, &c.Version, kafka.ParseProtocolVersion)
	a.updateDeletion(brokers)
	a.updateHold(brokers)
	choose(a, brokers, setting.UncleanKey, &c.UncleanElection, parseSwitch)
	a.updateFiles(brokers)
	choose(a, brokers, topicplan.FactorKey, &c.DefaultReplication, parseWhole)
	choose(a, brokers, topicplan.PartitionsKey, &c.DefaultPartitions, parseWhole)
	a.updateUnknown(brokers)
	choose(a, brokers, "auto.leader.rebalance.enable", &c.AutoRebalance, parseSwitch)
	choose(a, brokers, "leader.imbalance.per.broker.percentage", &c.ImbalancePercent, parseWhole)
	seconds := int32(min(c.ImbalanceCheck/time.Second, 1<<31-1))
	if choose(a, brokers, "leader.imbalance.check.interval.seconds", &seconds, parseWhole) {
		c.ImbalanceCheck = time.Duration(seconds) * time.Second
	}
	choose(a, brokers, zkmeta.TieredSystem, &c.TieredStorage, parseSwitch)
}

// clearance returns the chosen settings, without those that must not be guessed.
func (a *adoption) clearance() controller.Clearance {
	c := a.chosen
	if slices.Contains(a.unknown, topicplan.PartitionsKey) {
		c.DefaultPartitions = 0
	}
	if slices.Contains(a.unknown, topicplan.FactorKey) {
		c.DefaultReplication = 0
	}
	return c
}

// knows reports whether the user or a broker has given a key's value.
func (a *adoption) knows(key string) bool {
	_, given := a.given[key]
	return given || a.adopted[key] != ""
}

// updateDeletion lets a broker's false count until it reports again, or a restart of that broker would allow deletions.
func (a *adoption) updateDeletion(brokers []brokerFacts) {
	for _, b := range brokers {
		switch allows, known := kafka.ParseBool(b.settings[deletionKey]); {
		case known && allows:
			delete(a.objectors, b.ID)
		case known:
			a.objectors[b.ID] = b
		}
	}
	ids := slices.Sorted(maps.Keys(a.objectors))
	objectors := slicesx.Map(ids, func(id kafka.BrokerID) brokerFacts { return a.objectors[id] })
	choose(a, slices.Concat(brokers, objectors), deletionKey, &a.chosen.DeleteTopics, parseSwitch)
	if _, given := a.given[deletionKey]; !given {
		a.chosen.DeletionForbiddenBy = ids
	}
}

// endTerm forgets the brokers that have stopped. One that has been retired would otherwise forbid deletions for good.
// A standby does so too. Otherwise it would later remove the markers of deletions that the next controller has begun.
func (a *adoption) endTerm() { clear(a.objectors) }

// updateHold holds deletions until their setting is known. No guess is safe: true deletes topics that the brokers
// protect, and false removes the markers, which brings a half-deleted topic back. The default applies only if all
// registrations so far were written by hand, so that there is no broker to contradict it.
func (a *adoption) updateHold(brokers []brokerFacts) {
	anyAnswered := slices.ContainsFunc(brokers, func(b brokerFacts) bool { return b.settings != nil })
	allSilent := len(brokers) > 0 && !slices.ContainsFunc(brokers, func(b brokerFacts) bool { return !b.silent })
	a.heard = a.heard || anyAnswered || allSilent
	a.sawProcess = a.sawProcess || slices.ContainsFunc(brokers, func(b brokerFacts) bool { return !b.byHand })

	onlyByHand := a.heard && !a.sawProcess
	hold := !a.knows(deletionKey) && !onlyByHand
	a.chosen.HoldDeletions, a.chosen.NoAnswerExpected = hold, hold && a.heard
}

// choose sets *own to the brokers' value of a key unless the user gave one, and reports whether that changed it.
func choose[T comparable](a *adoption, brokers []brokerFacts, key string, own *T, parse func(string) (T, error)) bool {
	k, _ := configkeys.Find(key)
	files := slicesx.Map(brokers, func(b brokerFacts) string { return b.settings[key] })
	var best T
	var from *brokerFacts
	if i := setting.Adopted(key, files); i >= 0 {
		if v, err := parse(files[i]); err == nil {
			best, from = v, &brokers[i]
		}
	}
	// Earlier answers count for the choice, but would show a disagreement whenever all brokers restart with a new value.
	answers := map[T]bool{}
	for _, b := range brokers {
		if v, err := parse(b.settings[key]); err == nil && !b.mayHaveChanged() {
			answers[v] = true
		}
	}
	disagree := len(answers) > 1
	_, given := a.given[key]
	dynamic := k.Is(configkeys.Dynamic) // the files are not the whole truth, so reportUnclean does the talking
	switch {
	case from == nil:
		neverGuessed := key == deletionKey || key == topicplan.PartitionsKey || key == topicplan.FactorKey // see updateHold and updateUnknown
		if !a.knows(key) && !neverGuessed {
			a.defaults = append(a.defaults, fmt.Sprintf("%s=%v", key, *own))
		}
		return false
	case given:
		if best != *own && !dynamic {
			remedy := "remove it from this controller's configuration to adopt the brokers' value"
			if key == versionKey {
				remedy += fmt.Sprintf("; if it starts before the brokers, give it --inter-broker-protocol-version %v instead", best)
			}
			a.say(key, logrus.WarnLevel, fmt.Sprintf("%s is %v here, but %v on the brokers; using %[2]v", key, *own, best), remedy)
		}
		return false
	case dynamic:
	case key == versionKey: // an active controller keeps its version, so Preflight.send logs the adoption
		if disagree {
			a.say(key, logrus.WarnLevel, fmt.Sprintf("the brokers disagree on %s; the oldest is %v, of broker %d", key, best, from.ID),
				"give all brokers the same value")
		}
	case disagree:
		a.say(key, logrus.WarnLevel, fmt.Sprintf("the brokers disagree on %s; adopting %v from broker %d", key, best, from.ID),
			"give all brokers the same value, or set it for this controller")
	case best != *own:
		a.say(key, logrus.InfoLevel, fmt.Sprintf("adopting %s=%v from the brokers, in place of %v", key, best, *own), "")
	}
	changed := best != *own
	*own, a.adopted[key] = best, fmt.Sprint(best)
	return changed
}

func parseSwitch(s string) (bool, error) { return strconv.ParseBool(strings.ToLower(s)) }

func parseWhole[T int | int16 | int32](s string) (T, error) {
	n, err := strconv.ParseInt(s, 10, 64)
	if int64(T(n)) != n {
		return 0, strconv.ErrRange
	}
	return T(n), err
}

// reportSilence names the defaults in use if no broker has ever answered.
func (a *adoption) reportSilence(brokers []brokerFacts, beforeElection, hasTopics bool) {
	allGiven := len(a.defaults) == 0 && len(a.unknown) == 0
	if len(a.adopted) > 0 || allGiven || slices.ContainsFunc(brokers, func(b brokerFacts) bool { return b.settings != nil }) {
		return
	}
	defaults := a.describeDefaults()
	remedy := "put the brokers' values of these keys into the file of --config"
	switch {
	case len(brokers) == 0 && beforeElection && hasTopics:
		a.say("silence", logrus.WarnLevel, "no broker is registered"+defaults, remedy)
	case len(brokers) == 0 && beforeElection: // a new cluster
		a.say("silence", logrus.InfoLevel, "no broker is registered"+defaults, "")
	case len(brokers) > 0 && (beforeElection || brokers[0].silent):
		b := brokers[0]
		if _, given := a.given[versionKey]; !given && b.Version < role.FeatureRegistration {
			remedy += "; their registrations show that " + versionKey + " is below 2.7"
		}
		if b.contact == role.Denied {
			remedy += "; or grant this controller's user DescribeConfigs on the cluster and on all topics"
		}
		a.say("silence", logrus.WarnLevel, fmt.Sprintf("cannot ask any broker for its settings (broker %d: %v)%s", b.ID, b.err, defaults), remedy)
	}
}

// describeDefaults says which defaults are in use, and for how long. An answer does not change the protocol version of
// an active controller.
func (a *adoption) describeDefaults() (text string) {
	others := a.defaults
	if len(others) > 0 && strings.HasPrefix(others[0], versionKey+"=") { // update chooses it first
		text, others = "; using the default "+others[0]+" until the next election", others[1:]
	}
	if len(others) > 0 {
		text += "; until a broker answers, using the defaults " + strings.Join(others, " ")
	}
	if a.chosen.HoldDeletions {
		text += "; deletions of topics wait until " + deletionKey + " is known"
	}
	if len(a.unknown) > 0 {
		text += "; new topics are refused if they need " + strings.Join(a.unknown, " or ")
	}
	return text
}
