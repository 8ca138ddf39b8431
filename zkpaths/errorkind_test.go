package zkpaths

import (
	"errors"
	"testing"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// Kind reads the reason, so this test fails if a decoder does not use the shared phrases.
func TestPayloadErrorKind(t *testing.T) {
	topic := func(s string) error { _, err := DecodeTopic("t", []byte(s)); return err }
	broker := func(s string) error { _, err := DecodeBroker(1, []byte(s)); return err }
	plan := func(s string) error { _, err := DecodeReassignments([]byte(s), true); return err }
	state := func(s string) error {
		_, err := DecodePartitionState(kafka.TopicPartition{Topic: "t"}, []byte(s), 0)
		return err
	}
	_, null := DecodeTopic("t", nil)
	for want, errs := range map[string][]error{
		"topic-without-data": {null, topic("")},
		"invalid-json":       {topic("{"), topic("\xff"), state("")},
		"wrong-type": {topic("[]"), topic(`{"partitions":{"0":["is not JSON"]}}`),
			state(`{"leader":"1","leader_epoch":1,"controller_epoch":1,"isr":[1]}`)},
		"missing-field":       {state(`{"leader":1}`), plan(`{"partitions":[{"topic":"t"}]}`), broker(`{"version":1}`), broker(`{"version":4,"endpoints":[]}`)},
		"unknown-field":       {plan(`{"partitions":[],"x":1}`)},
		"unsupported-version": {broker(`{"version":0}`)},
		"listener-without-protocol": {broker(`{"version":4,"endpoints":["A://h:1"],"listener_security_protocol_map":{"B":"SSL"}}`),
			broker(`{"version":2,"endpoints":["A://h:1"]}`)},
	} {
		for i, err := range errs {
			if e, ok := errors.AsType[*PayloadError](err); !ok || e.Kind() != want {
				t.Errorf("error %d is not %s: %v", i, want, err)
			}
		}
	}
}
