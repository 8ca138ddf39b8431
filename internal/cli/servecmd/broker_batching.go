package servecmd

import (
	"slices"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/config"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/isrnotify"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func batchingTimes(c *config.Config) isrnotify.Options {
	return isrnotify.Options{CheckPeriod: c.ISRChangeCheck, Linger: c.ISRChangeLinger, MaxDelay: c.ISRChangeMaxDelay}
}

// warnOfUnusedBatching names the times of batching that were set for a broker that announces no ISR changes.
func warnOfUnusedBatching(c *config.Config, protocol kafka.ProtocolVersion, log logrus.FieldLogger) {
	given := slices.DeleteFunc([]string{configkeys.ISRChangeCheck, configkeys.ISRChangeLinger, configkeys.ISRChangeMaxDelay},
		func(key string) bool { return !c.Given(key) })
	if len(given) > 0 && brokers.ProfileOf(protocol) == brokers.ProfileC {
		log.Warn("setting " + humanize.Series(given) + " has no effect: from protocol version 2.7 on, " +
			"leaders send AlterPartition to the controller and announce nothing; for announcements, set inter.broker.protocol.version=2.6")
	}
}
