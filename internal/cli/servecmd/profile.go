package servecmd

import (
	"cmp"
	"strings"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/config"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
	"github.com/zkcontroller/zkcontroller/kafka"
)

const protocolKey = "inter.broker.protocol.version"

// releaseOfProfile returns the release that a letter stands for, and any other profile as it is.
func releaseOfProfile(profile string) string {
	return cmp.Or(map[string]string{"A": "2.3", "B": "2.6", "C": "3.9"}[strings.ToUpper(profile)], profile)
}

// parseProfile parses a release or the letter of a profile.
func parseProfile(profile string) (kafka.ProtocolVersion, error) {
	v, err := kafka.ParseProtocolVersion(releaseOfProfile(profile))
	if err != nil {
		return v, cmdutil.UsageError("--profile: %w", err)
	}
	return v, nil
}

// applyProfile returns the release of a profile, and leaves the protocol version in force in
// c.InterBrokerProtocol. As in Kafka, that is the release's own unless the key names an older one.
//
// The key counts only if the user chose the profile. Otherwise the file of a 3.9 cluster would
// not start under the default profile.
func applyProfile(c *config.Config, profile string, chosen bool, log logrus.FieldLogger) (kafka.ProtocolVersion, error) {
	release, err := parseProfile(profile)
	if err != nil {
		return release, err
	}
	protocol, err := cmdutil.ProtocolVersion(c)
	if err != nil {
		return release, err
	}
	if chosen && c.Given(protocolKey) {
		if err := cluster.CheckProtocol(release, protocol); err != nil {
			return release, c.Lookup(protocolKey).Refuse(err.Error(), "lower it, or give a later --profile")
		}
		return release, nil
	}
	if c.Given(protocolKey) && protocol != release {
		log.Warnf("%s has no effect here without --profile, so the brokers use %s; add --profile 3.9", protocolKey, releaseOfProfile(profile))
	}
	c.InterBrokerProtocol = release.String()
	return release, nil
}
