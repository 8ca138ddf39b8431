package configkeys

import (
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// NoCandidate is no setting. An emulated broker that does not stand for election reports it as true, to a
// DescribeConfigs that names it.
const NoCandidate = "zkc.no.candidate"

// Unkind makes brokers answer with Kafka's retriable errors where they would otherwise wait, or be too
// fast for a client to see them. It is the only key with the trait Own that a broker's Settings hold.
const Unkind = "zkc.unkind"

// GuardLostDisks is the key of "run --guard-lost-disks". While it is on, the controller lists it in DescribeConfigs.
const GuardLostDisks = "zkc.guard.lost.disks"

// The times by which a leader batches its announcements of ISR changes. In Kafka they are constants.
const (
	ISRChangeCheck    = "zkc.isr.change.check.ms"
	ISRChangeLinger   = "zkc.isr.change.linger.ms"
	ISRChangeMaxDelay = "zkc.isr.change.max.delay.ms"
)

// Parts is a set of commands and of components that commands contain.
type Parts uint16

// The parts that act on keys.
const (
	Run             Parts = 1 << iota // the command run
	OneBroker                         // broker --config
	ManyBrokers                       // broker --ids
	Dev                               // the command dev
	Tools                             // every other command
	Controller                        // in run, broker --controller and dev
	Port                              // a listener for Kafka's protocol
	ZooKeeperClient                   // a session with the servers of zookeeper.connect
	SecuredFixture                    // in dev --fixture, if the keys name a secured listener

	Brokers    = OneBroker | ManyBrokers | Dev
	Everything = ^Parts(0)
)

// Traits is a set of properties of a key.
type Traits uint8

// The traits of keys.
const (
	Listed    Traits = 1 << iota // emulated brokers check its value, and describe it even if it is not set
	Dynamic                      // Kafka can change it at run time; so can emulated brokers if it is Listed
	Fixed                        // described as writable, as by Kafka, but a change is refused
	Throttle                     // set at run time only, and described only while it is set
	NoDefault                    // null in Kafka unless it is set
	Harmless                     // not worth a warning where it has no effect
	Own                          // not a key of Kafka's brokers
)

// Key is one row of the table.
type Key struct {
	Name    string
	Type    kafka.ConfigType
	Default string
	Min     int64  // for whole numbers
	By      Parts  // who acts on it
	Topic   string // the topic key that inherits it, or ""
	Traits  Traits
}

var byName = sync.OnceValue(func() map[string]Key {
	index := make(map[string]Key, len(table))
	for _, k := range table {
		index[k.Name] = k
	}
	return index
})

// All returns every key, in the order of the table.
func All() iter.Seq[Key] { return slices.Values(table) }

// Find returns a key of Kafka or of this program.
func Find(name string) (Key, bool) {
	k, ok := byName()[name]
	return k, ok
}

// OfKafka returns a key of Kafka's brokers.
func OfKafka(name string) (Key, bool) {
	if k, ok := Find(name); ok && !k.Is(Own) {
		return k, true
	}
	return Key{}, false
}

// Is reports whether the key has all the given traits.
func (k Key) Is(t Traits) bool { return k.Traits&t == t }

// Secret reports whether the key's value must never be printed.
func (k Key) Secret() bool { return k.Type == password }

// Whole reports whether the key's values are whole numbers.
func (k Key) Whole() bool { return k.Type == short || k.Type == integer || k.Type == long }

// Variables returns the environment variables that set the key, strongest first. The keys of a single listener
// have none, because the underscore in a name such as SASL_SSL could not be told from a dot.
func (k Key) Variables() []string {
	name := "ZKC_" + strings.ToUpper(strings.ReplaceAll(strings.TrimPrefix(k.Name, "zkc."), ".", "_"))
	if k.Name == "zookeeper.connect" {
		return []string{name, "ZKC_ZOOKEEPER"}
	}
	return []string{name}
}

// Check returns why a value is illegal for the key or for the topics that inherit it, or "".
func (k Key) Check(value string) string {
	value = strings.TrimSpace(value)
	if why := k.checkType(value); why != "" {
		return why
	}
	switch k.Name {
	case GroupProtocols:
		return checkGroupProtocols(value)
	case GroupMigrationPolicy:
		return checkMigrationPolicy(value)
	}
	if k.Topic == "retention.ms" && strings.HasPrefix(value, "-") {
		return "" // a broker takes every negative value as unlimited, a topic only -1
	}
	if inheritor, ok := kafka.TopicConfigFor(k.Topic); ok {
		return inheritor.Check(value)
	}
	return ""
}

func (k Key) checkType(value string) string {
	switch {
	case k.Type == boolean:
		if _, ok := kafka.ParseBool(value); !ok {
			return fmt.Sprintf("%q is neither true nor false", value)
		}
	case k.Type == double:
		if _, err := strconv.ParseFloat(value, 64); err != nil {
			return fmt.Sprintf("%q is not a number", value)
		}
	case k.Whole():
		bits := map[kafka.ConfigType]int{short: 16, integer: 32, long: 64}[k.Type]
		n, err := strconv.ParseInt(value, 10, bits)
		if err != nil {
			return fmt.Sprintf("%q is not a whole number of %d bits", value, bits)
		}
		if n < k.Min {
			return fmt.Sprintf("%d is less than %d", n, k.Min)
		}
	}
	return ""
}
