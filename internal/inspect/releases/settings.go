package releases

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/setting"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// The settings that are compared.
const (
	VersionKey = "inter.broker.protocol.version"
	UncleanKey = setting.UncleanKey
	MinISRKey  = setting.MinISRKey
	DeleteKey  = "delete.topic.enable"
)

// Key is a setting with the type of its values, so that "2.8" equals "2.8-IV1" and "TRUE" equals "true".
type Key[T comparable] struct {
	Name  string
	parse func(string) (T, error)
}

// The same settings, with their types.
var (
	Version = Key[kafka.ProtocolVersion]{VersionKey, kafka.ParseProtocolVersion}
	Unclean = Key[bool]{UncleanKey, parseBool}
	MinISR  = Key[int]{MinISRKey, strconv.Atoi}
	Delete  = Key[bool]{DeleteKey, parseBool}
)

func parseBool(s string) (bool, error) { return strconv.ParseBool(strings.ToLower(s)) }

// Group is a value with the brokers that have it.
type Group[T comparable] struct {
	Value   T
	Brokers []kafka.BrokerID
}

func (g Group[T]) String() string {
	return fmt.Sprintf("%v (%s)", g.Value, humanize.Brokers(g.Brokers))
}

// groupBy returns the known values, in the order of their first brokers.
func groupBy[T comparable](brokers []brokermeta.Broker, value func(*brokermeta.Broker) (T, bool)) (groups []Group[T]) {
	for i := range brokers {
		v, known := value(&brokers[i])
		if !known {
			continue
		}
		at := slices.IndexFunc(groups, func(g Group[T]) bool { return g.Value == v })
		if at < 0 {
			at = len(groups)
			groups = append(groups, Group[T]{Value: v})
		}
		groups[at].Brokers = append(groups[at].Brokers, brokers[i].ID)
	}
	return groups
}

// Static groups the brokers by the value that they have without dynamic settings.
func (k Key[T]) Static(brokers []brokermeta.Broker) []Group[T] {
	return groupBy(brokers, func(b *brokermeta.Broker) (T, bool) {
		text, _ := b.Static(k.Name)
		return k.valueOn(b, text)
	})
}

func (k Key[T]) inForce(brokers []brokermeta.Broker) []Group[T] {
	return groupBy(brokers, func(b *brokermeta.Broker) (T, bool) { return k.valueOn(b, b.Settings.Value[k.Name].Value) })
}

// valueOn parses a broker's text, which is empty if it is missing or hidden. A broker
// in KRaft mode describes a protocol version, but follows the quorum's metadata.version.
func (k Key[T]) valueOn(b *brokermeta.Broker, text string) (_ T, known bool) {
	v, err := k.parse(strings.TrimSpace(text))
	ignored := k.Name == VersionKey && b.Settings.Value["process.roles"].Value != ""
	return v, err == nil && !ignored
}

// Difference is a setting, or the release, that is not the same on all brokers.
type Difference struct {
	About  string // a key, or "release"
	Values string // such as "1 (brokers 1 and 3) or 2 (broker 2)"
}

// Differences compares the releases, and the settings that are in force.
func Differences(zk *zkmeta.Cluster, brokers []brokermeta.Broker) []Difference {
	names := groupBy(kafkaBrokers(zk, brokers), func(b *brokermeta.Broker) (string, bool) {
		release, known := releaseByRequests(b)
		return Name(release), known
	})
	return slices.Concat(
		difference("release", names),
		difference(VersionKey, Version.inForce(brokers)),
		difference(UncleanKey, Unclean.inForce(brokers)),
		difference(MinISRKey, MinISR.inForce(brokers)),
		difference(DeleteKey, Delete.inForce(brokers)),
	)
}

func difference[T comparable](about string, groups []Group[T]) []Difference {
	if len(groups) < 2 {
		return nil
	}
	return []Difference{{about, strings.Join(slicesx.Map(groups, Group[T].String), " or ")}}
}
