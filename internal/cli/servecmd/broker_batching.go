package servecmd

import (
	"slices"
	"strings"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/config"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/isrnotify"
)

func batchingTimes(c *config.Config) isrnotify.Options {
	return isrnotify.Options{CheckPeriod: c.ISRChangeCheck, Linger: c.ISRChangeLinger, MaxDelay: c.ISRChangeMaxDelay}
}

// warnOfUnusedBatching names the times of batching that were set for a broker that announces no ISR changes.
func warnOfUnusedBatching(c *config.Config, o brokers.Options, log logrus.FieldLogger) {
	given := slices.DeleteFunc([]string{configkeys.ISRChangeCheck, configkeys.ISRChangeLinger, configkeys.ISRChangeMaxDelay},
		func(key string) bool { return !c.Given(key) })
	if len(given) > 0 && brokers.ProfileOf(o.Version) == brokers.ProfileC {
		log.WithField("keys", strings.Join(given, " ")).Warn("the times for batching ISR changes have no effect: from protocol version 2.7 on, " +
			"leaders send AlterPartition to the controller; emulate 2.6 to use them")
	}
}
