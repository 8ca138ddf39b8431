package wire

import (
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// newest returns the highest version of a request that can be decoded, or -1.
func newest(key int16) int16 {
	if isControl(key) {
		return MaxVersion(control.Kind(key))
	}
	if r := kmsg.RequestForKey(key); r != nil {
		return r.MaxVersion()
	}
	return -1
}

// serves reports whether a request is answered. ApiVersions is, however new its version.
func (p *peer) serves(key, version int16) bool {
	served, ok := p.offers(key)
	return ok && version >= served.Min && (version <= served.Max || key == keyAPIVersions)
}

// offers returns the versions of a request that this client may send.
//
// After 2.8, librdkafka knows only version 1 of ConsumerGroupHeartbeat. If it is offered version 0 alone, as by
// Kafka 3.9, a consumer with group.protocol=consumer sends nothing and reports nothing. So it is offered
// version 1 too, and both sides learn of the refusal. Other clients would take that for Kafka 4.
func (p *peer) offers(key int16) (kafka.VersionRange, bool) {
	served, ok := p.s.table[key]
	if p.librdkafka && p.s.refusesNewGroups && key == int16(kmsg.ConsumerGroupHeartbeat) {
		served.Max = max(served.Max, 1)
	}
	return served, ok
}

// apiVersions answers ApiVersions by the rules clients count on
// (spec/admin-api.md §8): a version newer than served is answered with a
// v0 body, error 35 and the range of ApiVersions alone.
func (p *peer) apiVersions(version int16, req kmsg.Request) *kmsg.ApiVersionsResponse {
	s := p.s
	resp := kmsg.NewPtrApiVersionsResponse()
	resp.Version = version
	keys := slices.Sorted(maps.Keys(s.table))
	if version > s.table[keyAPIVersions].Max {
		resp.Version, resp.ErrorCode = 0, int16(kafka.UnsupportedVersion)
		keys = []int16{keyAPIVersions}
	} else if q := req.(*kmsg.ApiVersionsRequest); version >= 3 && !(softwareName(q.ClientSoftwareName) && softwareName(q.ClientSoftwareVersion)) {
		resp.ErrorCode = int16(kafka.InvalidRequest)
		keys = nil
	} else {
		p.librdkafka = strings.Contains(q.ClientSoftwareName, "rdkafka") || strings.HasPrefix(q.ClientSoftwareName, "confluent-kafka-")
		resp.FinalizedFeaturesEpoch = 0 // known, and no feature is final, on ZooKeeper (spec/admin-api.md §8)
	}
	for _, key := range keys {
		k := kmsg.NewApiVersionsResponseApiKey()
		offered, _ := p.offers(key)
		k.ApiKey, k.MinVersion, k.MaxVersion = key, offered.Min, offered.Max
		resp.ApiKeys = append(resp.ApiKeys, k)
	}
	return resp
}

// softwareName reports whether a client's name or version is legal: letters, digits, dots
// and dashes, with a letter or digit at either end (KIP-511).
func softwareName(s string) bool {
	alnum := func(c byte) bool { return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' }
	for i := range len(s) {
		inner := i > 0 && i < len(s)-1 && (s[i] == '.' || s[i] == '-')
		if !alnum(s[i]) && !inner {
			return false
		}
	}
	return len(s) > 0
}
