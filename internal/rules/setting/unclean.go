package setting

import "github.com/zkcontroller/zkcontroller/kafka"

// UncleanKey lets a leader be elected outside the ISR. Of the keys that Kafka's controller takes from its broker,
// it is the only dynamic one in any release up to 3.9.
const UncleanKey = "unclean.leader.election.enable"

// Unclean reports whether UncleanKey is true. An invalid value counts as false.
func Unclean(l Levels) (allowed bool, from Level) {
	value, from := InForce(UncleanKey, l)
	allowed, _ = kafka.ParseBool(value)
	return allowed, from
}

// UncleanForAll is Unclean for a controller that is no broker, and a topic without a value of its own.
//
// Kafka's controller applies the value of the broker that it runs in, and that can be any of them. So all brokers
// must allow unclean elections. against lists those that do not, by index.
//
// own has what is set for the controller itself: in its file, for its id, and for the cluster. A value in its file or
// for its id is the operator's choice, and replaces the brokers' files. Even so, it cannot override a broker for which
// unclean elections were turned off at run time.
func UncleanForAll(own Levels, brokers []Levels) (allowed bool, against []int) {
	allowed, from := Unclean(own)
	chosen := from == Broker || own.File[UncleanKey] != ""
	if chosen && !allowed || len(brokers) == 0 {
		return allowed, nil
	}
	for i, b := range brokers {
		if allows, from := Unclean(b); !allows && (!chosen || from == Broker) {
			against = append(against, i)
		}
	}
	return against == nil, against
}
