package dedicated

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/settings"
	"github.com/zkcontroller/zkcontroller/internal/rules/setting"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// updateFiles tells the controller what each broker's file says about unclean elections. It adds the dynamic values
// itself, at the time of an election. A broker that is down is remembered.
func (a *adoption) updateFiles(brokers []brokerFacts) {
	for _, b := range brokers {
		if b.mayHaveChanged() {
			continue
		}
		unclean, known := kafka.ParseBool(b.settings[setting.UncleanKey])
		if !known {
			unclean = a.chosen.UncleanElection
		}
		a.files[b.ID] = settings.BrokerFile{Broker: b.ID, Epoch: b.Epoch, Unclean: unclean, Fixed: b.settings[allStatic] != ""}
	}
	a.chosen.BrokerFiles = nil
	for _, id := range slices.Sorted(maps.Keys(a.files)) {
		// In the usual cluster nothing is listed, so the restart of a broker needs no new Clearance.
		if f := a.files[id]; f.Unclean || f.Fixed || a.chosen.UncleanElection {
			a.chosen.BrokerFiles = append(a.chosen.BrokerFiles, f)
		}
	}
}

// readLevels returns where each of the brokers would look a setting up.
func readLevels(ctx context.Context, z adminzk.Reader, brokers []brokerFacts) ([]setting.Levels, error) {
	paths := []string{adminzk.AllBrokers}
	for _, b := range brokers {
		paths = append(paths, zkpaths.BrokerConfigPath(b.ID))
	}
	configs, err := adminzk.Configs(ctx, z, paths...)
	if err != nil {
		return nil, err
	}
	levels := make([]setting.Levels, len(brokers))
	for i, b := range brokers {
		levels[i] = setting.Levels{Cluster: configs[0], Broker: configs[1+i], File: b.settings}
		if b.settings[allStatic] != "" {
			levels[i].Release = kafka.V1_0IV0
		}
	}
	return levels, nil
}

// reportUnclean logs what the files and the dynamic values come to for controller self. It decides nothing.
func (a *adoption) reportUnclean(ctx context.Context, z adminzk.Reader, self kafka.BrokerID, brokers []brokerFacts) {
	const key = setting.UncleanKey
	brokers = slices.DeleteFunc(slices.Clone(brokers), func(b brokerFacts) bool { return b.settings == nil || b.mayHaveChanged() })
	if len(brokers) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, inquiryTimeout)
	defer cancel()
	ours := brokerFacts{settings: a.given}
	ours.ID = self
	levels, err := readLevels(ctx, z, append(brokers, ours))
	if err != nil {
		return // the controller reports it if an election depends on it
	}
	levels, ownLevels := levels[:len(brokers)], levels[len(brokers)]
	theirs, against := setting.UncleanForAll(setting.Levels{}, levels)
	used, _ := setting.UncleanForAll(ownLevels, levels)
	own, given := kafka.ParseBool(a.given[key])
	switch {
	case used != theirs:
		a.say(key, logrus.WarnLevel, fmt.Sprintf("%s is %v here, but %v on the brokers; using %[2]v", key, used, theirs),
			"remove it from this controller's configuration to adopt the brokers' value")
	case given && own != used:
		a.say(key, logrus.WarnLevel, fmt.Sprintf("%s is %v here, but a dynamic setting overrides it; using %v", key, own, used),
			"remove it from this controller's configuration, or from the brokers' with kafka-configs.sh")
	case given:
	case used: // only the controller knows which other brokers have a replica, and therefore a vote
		a.say(key, logrus.WarnLevel, fmt.Sprintf("the brokers that answer have %s=true, so an election can lose acknowledged records, "+
			"unless a broker that is down forbids it", key),
			"unless that is intended, set it to false for all brokers with kafka-configs.sh")
	case len(against) < len(brokers):
		a.say(key, logrus.WarnLevel, fmt.Sprintf("the brokers disagree on %s; adopting false from broker %d", key, brokers[against[0]].ID),
			"give all brokers the same value")
	case a.wasUnclean:
		a.say(key, logrus.InfoLevel, fmt.Sprintf("adopting %s=false from the brokers", key), "")
	}
	a.wasUnclean = used
}
