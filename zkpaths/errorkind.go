package zkpaths

import (
	"regexp"
	"strings"
)

// location matches the start of a reason, which says where in the payload the fault is.
var location = regexp.MustCompile(`^((field|feature|entry \d+ of) "(\\.|[^"\\])*": )*`)

// Kind classifies the reason as invalid-json, missing-field, unknown-field,
// unsupported-version, topic-without-data, listener-without-protocol or, for any
// other unusable value, wrong-type.
func (e *PayloadError) Kind() string {
	where := location.FindString(e.Reason)
	is := func(prefix string) bool { return strings.HasPrefix(e.Reason[len(where):], prefix) }
	empty := is("has null data") || is("has empty data")
	name, belowTopics := strings.CutPrefix(e.Path, BrokerTopics+"/")
	switch {
	case empty && belowTopics && !strings.Contains(name, "/"):
		return "topic-without-data"
	case empty, is("is not JSON"), is("is not UTF-8"):
		return "invalid-json"
	case is("listener "), is("lacks the field") && strings.Contains(where, "listener_security_protocol_map"):
		return "listener-without-protocol"
	case is("lacks the field"), is("has no endpoints"), is("is of version 1 and lacks"):
		return "missing-field"
	case is("has the unknown field"):
		return "unknown-field"
	case is("has the unsupported version"):
		return "unsupported-version"
	}
	return "wrong-type"
}
