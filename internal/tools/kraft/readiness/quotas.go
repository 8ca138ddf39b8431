package readiness

import (
	"math"
	"path"
	"regexp"
	"strconv"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/password"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// quotas returns the configurations of users, clients, their pairs, and addresses.
func (l *look) quotas() []config {
	dirs := []string{zkpaths.ConfigUsers, zkpaths.ConfigClients, zkpaths.ConfigIPs}
	l.needs(dirs...)
	for _, user := range l.children(zkpaths.ConfigUsers) {
		dirs = append(dirs, user.Path+"/clients")
	}
	return l.configs(dirs...)
}

// quotaType returns the largest value of a quota that must be whole, else 0, and
// whether key is a quota of this kind of entity.
func (c config) quotaType(key string) (limit float64, known bool) {
	isIP := within(c.Path, zkpaths.ConfigIPs)
	switch key {
	case "producer_byte_rate", "consumer_byte_rate":
		return math.MaxInt64, !isIP
	case "request_percentage", "controller_mutation_rate":
		return 0, !isIP
	case "connection_creation_rate":
		return math.MaxInt32, isIP
	}
	return 0, false
}

func (c config) isCredential(key string) bool {
	return (key == "SCRAM-SHA-256" || key == "SCRAM-SHA-512") && path.Dir(c.Path) == zkpaths.ConfigUsers
}

var javaDouble = regexp.MustCompile(`^[\x00- ]*([+-]?(?:NaN|Infinity|(?:(?:\d+\.?\d*|\.\d+)(?:[eE][+-]?\d+)?|0[xX][[:xdigit:]]+\.?[[:xdigit:]]*[pP][+-]?\d+)[fFdD]?))[\x00- ]*$`)

// parseDouble accepts the numbers of Java's Double.parseDouble.
func parseDouble(text string) (float64, bool) {
	m := javaDouble.FindStringSubmatch(text)
	if m == nil {
		return 0, false
	}
	n, _ := strconv.ParseFloat(strings.TrimRight(m[1], "fFdD"), 64) // out of range is infinite, as in Java
	return n, true
}

func findQuotaMalformed(l *look) {
	for _, c := range l.quotas() {
		if _, err := zkpaths.DesanitizeEntity(path.Base(c.Path)); err != nil {
			l.addNode(c.Path, c.Stat, "a name that is not percent-encoded", diesInCopy).
				repair("", "delete the node, and set what it had with kafka-configs.sh", l.delete(c.Path, c.Stat))
			continue
		}
		if c.values == nil {
			l.addMalformed(c)
		}
		kind, consequence := "whole number in range", stuckInSync
		keys := c.keys(func(key, value string) bool {
			limit, known := c.quotaType(key)
			n, ok := parseDouble(value)
			if known && !ok {
				kind, consequence = "usable number", diesInCopy
			}
			return known && (!ok || limit > 0 && (math.Abs(n) > limit || math.Abs(math.Trunc(n+1e-6)-n) > 1e-6))
		})
		if len(keys) > 0 {
			l.addNode(c.Path, c.Stat, "no "+kind+" in "+shownKeys(keys), consequence).
				removeKeys("remove the quota and notify the brokers; then set it again with kafka-configs.sh", c, keys)
		}
	}
}

func findQuotaUnknownKey(l *look) {
	for _, c := range l.quotas() {
		consequence := stuckInSync
		keys := c.keys(func(key, value string) bool {
			if _, known := c.quotaType(key); known || c.isCredential(key) {
				return false
			}
			if _, ok := parseDouble(value); !ok {
				consequence = diesInCopy
			}
			return true
		})
		if len(keys) > 0 {
			l.addNode(c.Path, c.Stat, shownKeys(keys)+", which is not a quota of this kind of entity", consequence).
				removeKeys("remove the key before the migration, and notify the brokers", c, keys)
		}
	}
}

func findSCRAMMalformed(l *look) {
	l.needs(zkpaths.ConfigUsers)
	for _, c := range l.configs(zkpaths.ConfigUsers) {
		if keys := c.keys(func(key, value string) bool { return c.isCredential(key) && !validCredential(value) }); len(keys) > 0 {
			l.addNode(c.Path, c.Stat, "a credential for "+shownKeys(keys)+" that does not consist of salt, stored_key, server_key and iterations", diesInCopy).
				removeKeys("remove the credential and notify the brokers; then set the password again with kafka-configs.sh", c, keys)
		}
	}
}

func validCredential(text string) bool {
	parts, ok := password.SplitPairs(strings.TrimRight(text, ","), "=")
	for _, name := range []string{"salt", "stored_key", "server_key"} {
		value, has := parts[name]
		_, isBase64 := password.DecodeBase64(value)
		ok = ok && has && isBase64
	}
	_, err := strconv.ParseInt(parts["iterations"], 10, 32)
	return ok && err == nil && len(parts) == 4
}
