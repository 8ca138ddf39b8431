package zkpaths

import (
	"regexp"
	"strings"
)

// Decoders begin their reasons with these phrases, and Kind reads them. They must stay as they are, because
// users can build a PayloadError from a stored reason.
const (
	nullData           = "has null data"
	emptyData          = "has empty data"
	notJSON            = "is not JSON"
	notUTF8            = "is not UTF-8"
	lacksField         = "lacks the field"
	unknownField       = "has the unknown field"
	unsupportedVersion = "has the unsupported version"
	noEndpoints        = "has no endpoints"
	version1Lacks      = "is of version 1 and lacks"
	badListener        = "listener "
)

// location matches the start of a reason, which says where in the payload the fault is.
var location = regexp.MustCompile(`^((field|feature|entry \d+ of) "(\\.|[^"\\])*": )*`)

// Kind classifies the reason as invalid-json, missing-field, unknown-field,
// unsupported-version, topic-without-data, listener-without-protocol or, for any
// other unusable value, wrong-type.
func (e *PayloadError) Kind() string {
	where := location.FindString(e.Reason)
	is := func(prefix string) bool { return strings.HasPrefix(e.Reason[len(where):], prefix) }
	empty := is(nullData) || is(emptyData)
	name, belowTopics := strings.CutPrefix(e.Path, BrokerTopics+"/")
	switch {
	case empty && belowTopics && !strings.Contains(name, "/"):
		return "topic-without-data"
	case empty, is(notJSON), is(notUTF8):
		return "invalid-json"
	case is(badListener), is(lacksField) && strings.Contains(where, "listener_security_protocol_map"):
		return "listener-without-protocol"
	case is(lacksField), is(noEndpoints), is(version1Lacks):
		return "missing-field"
	case is(unknownField):
		return "unknown-field"
	case is(unsupportedVersion):
		return "unsupported-version"
	}
	return "wrong-type"
}
