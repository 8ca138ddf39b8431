package configs

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/propfile"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/readiness"
)

// agreed returns the value that the controllers should have for a key of the brokers, and
// whether they need the key at all. It records a dispute if the brokers differ.
func (g *generator) agreed(key, fallback string) (value string, needed bool) {
	if value, ok := g.Settings[key]; ok {
		return value, true
	}
	effective := func(b *readiness.File) string {
		if _, set := b.Keys[key]; !set && strings.HasSuffix(key, "ssl.endpoint.identification.algorithm") {
			return "https" // an empty value is not the default: it turns the check of host names off
		}
		return cmp.Or(get(b, key), fallback)
	}
	first := g.Brokers[0]
	for _, b := range g.Brokers {
		if effective(b) != effective(first) {
			g.disputed = append(g.disputed, fmt.Sprintf("%s differs between %s and %s", report.Printable(key), first.Path, b.Path))
			return "", false
		}
		if v, ok := b.Keys[key]; ok {
			value, needed = v, true
		}
	}
	return value, needed
}

func (g *generator) take(key, fallback string) {
	if value, needed := g.agreed(key, fallback); needed {
		g.shared[key] = value
	}
}

// keysBelow returns the keys with a prefix that any broker or the settings have.
func (g *generator) keysBelow(prefix string) []string {
	keys := slices.Collect(maps.Keys(g.Settings))
	for _, b := range g.Brokers {
		keys = slices.AppendSeq(keys, maps.Keys(b.Keys))
	}
	return slices.DeleteFunc(slicesx.SortedSet(keys), func(key string) bool { return !strings.HasPrefix(key, prefix) })
}

func (g *generator) takeBelow(prefix string) {
	for _, key := range g.keysBelow(prefix) {
		if key != keyMigration {
			g.take(key, "")
		}
	}
}

func (g *generator) takeMoved() {
	for _, s := range readiness.MovedSettings {
		g.take(s.Key, s.Default)
		class := strings.TrimSpace(g.shared[s.Key])
		if strings.Contains(s.Key, ".class") && class != "" && class != s.Default && s.Key != keyAuthorizer {
			g.note("%s names a plugin: put it on the controllers' class path, and add any settings of its own to their files", s.Key)
		}
	}
	g.take(keyVersion, "") // kafka-storage.sh makes it the quorum's metadata.version
	g.takeBelow("zookeeper.")
	if connect := strings.ToLower(g.shared[keyZooKeeper]); strings.Contains(connect, "localhost") || strings.Contains(connect, "127.0.0.1") {
		g.note("%s names the local host, so the controllers must run beside ZooKeeper; otherwise correct it in %s", keyZooKeeper, ControllersMigrating)
	}
	if strings.EqualFold(strings.TrimSpace(g.shared["zookeeper.set.acl"]), "true") {
		g.note("if the brokers log in to ZooKeeper with SASL, start the controllers with the Client section of the brokers' JAAS file (%s)", jaasOption)
	}
}

// takeProviders lets the controllers resolve the references among their values.
func (g *generator) takeProviders() {
	for _, key := range slices.Sorted(maps.Keys(g.shared)) {
		if strings.Contains(g.shared[key], "${") {
			g.takeBelow(propfile.ProvidersKey)
			g.note("%s has a ${placeholder}: the controllers' hosts need the file or variable that it names", key)
		} else if strings.HasSuffix(key, "store.location") {
			g.note("the controllers' hosts need the key stores and trust stores at the brokers' paths, with certificates for their own host names")
		}
	}
}

func (g *generator) replaceAuthorizer() error {
	_, chosen := g.Settings[keyAuthorizer]
	switch class := strings.TrimSpace(g.shared[keyAuthorizer]); {
	case class == "", class == readiness.StandardAuthorizer && chosen:
	case chosen:
		g.note("%s names a plugin: put it on the class path of all servers, and add its own settings to the files in %s too", keyAuthorizer, BrokersKRaft)
	case class == "kafka.security.authorizer.AclAuthorizer":
		g.shared[keyAuthorizer] = readiness.StandardAuthorizer
	default:
		return fmt.Errorf("%s is not Kafka's AclAuthorizer, so the class for KRaft mode is unknown; set %[1]s and that class's own settings %s", keyAuthorizer, bySettings)
	}
	return nil
}
