package brokermeta

import (
	"strings"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// Source says where the value of a setting comes from.
type Source uint8

const (
	FromFile       Source = iota // server.properties
	FromDefault                  // Kafka's default
	FromAllBrokers               // /config/brokers/<default>
	FromThisBroker               // /config/brokers/ID
)

// Setting is one key of a broker's configuration. Setting{Value: v} is a line of its file.
type Setting struct {
	Value  string // in force
	Source Source
	Hidden bool     // a secret, or a key that Kafka does not know; Value is empty
	Static *Setting // what a dynamic value overrides, if the file or Kafka has a value
}

func (s Setting) dynamic() bool { return s.Source == FromAllBrokers || s.Source == FromThisBroker }

// Static returns the value that a key has without dynamic settings: that of the broker's file, or
// else the default. It is not known if the broker did not describe the key, or hid its value.
func (b *Broker) Static(key string) (value string, known bool) {
	if b == nil {
		return "", false
	}
	s, ok := b.Settings.Value[key]
	if s.dynamic() {
		if s.Static == nil {
			return "", false
		}
		s = *s.Static
	}
	return s.Value, ok && !s.Hidden
}

// ProtocolVersion returns the broker's inter.broker.protocol.version.
func (b *Broker) ProtocolVersion() (v kafka.ProtocolVersion, known bool) {
	value, _ := b.Static("inter.broker.protocol.version")
	v, err := kafka.ParseProtocolVersion(value)
	return v, err == nil
}

// Listeners returns the entries of the key "listeners", such as INTERNAL://:9092, or nil if they
// are not known. Unlike a registration, they include those that are not advertised.
func (b *Broker) Listeners() []string {
	if b == nil {
		return nil
	}
	return strings.FieldsFunc(b.Settings.Value["listeners"].Value, func(r rune) bool { return r == ',' || r == ' ' })
}

var unknownRelease kafka.ProtocolVersion
