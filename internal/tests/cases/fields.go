package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/jsonerr"
)

// stepFields lists the fields that each step reads besides "do" and "hold". Others are rejected,
// because ignoring them would silently disable a check.
var stepFields = map[string]string{
	"elect":                 "broker",
	"create":                "path data rc",
	"set":                   "path data expect_version rc",
	"delete":                "path expect_version rc",
	"rmr":                   "path rc",
	"register":              "broker epoch data",
	"unregister":            "broker rc",
	"broker-kill":           "broker rc",
	"session-expired":       "broker paused",
	"resume":                "broker handle",
	"request":               "api broker broker_epoch from isr leader_epoch leader_recovery_state partition partition_epoch partitions version what",
	"reply":                 "api delete from partitions error",
	"deliver":               "api to controller_id controller_epoch broker_epoch partition leader leader_epoch isr zk_version replicas is_new delete",
	"tick":                  "what",
	"topic-unclean-enabled": "topic",
	"race":                  "between then",
	"repeat":                "times event",
	"settle":                "brokers_answer",
	"decode":                "path data",
	"tool":                  "cmd topic plan connect assignment generate_assignment generate_plan cancel count partitions topics brokers rack_aware stop_broker throttle",
	"generate-topics":       "count name partitions replicas leader isr",
	"generate-znodes":       "count path data",
	"mark-requests":         "",
	"zk":                    "session op path data version rc watch tag ops",
	"zk-disconnect":         "session",
	"zk-reconnect":          "session",
	"zk-expire":             "session",
	"zk-connect":            "session",
	"zk-acl":                "path deny",
	"zk-fault":              "op path times rc lose_answer",
	"zk-state":              "session state",
	"zk-server":             "state event",
	"broker-session":        "broker event process old new host lose_answer",
	"broker-start":          "broker process host endpoints meta_properties",
	"broker-config":         "broker config",
	"isr-changed":           "broker partition at_ms every_ms from_ms until_ms",
	"clock":                 "start_ms at_ms",
}

// requestFields lists the fields of a request pattern by API; "" applies to all. Others are
// rejected, because they would never match and "not_sent" would always pass.
var requestFields = map[string]string{
	"":               "api to from broker_epoch controller_id controller_epoch partition",
	"LeaderAndIsr":   "leader leader_epoch isr zk_version partition_epoch replicas adding removing state_controller_epoch leader_recovery_state is_new",
	"UpdateMetadata": "leader leader_epoch isr zk_version partition_epoch replicas adding removing state_controller_epoch leader_recovery_state offline partitions live",
	"StopReplica":    "delete leader_epoch",
}

// decodeStrict decodes JSON and rejects unknown fields.
func decodeStrict(data []byte, v any) error {
	return jsonerr.Explain(data, strictDecoder(data).Decode(v))
}

// strictDecoder rejects unknown fields. It begins behind the leading space, which only some
// releases of Go count in an error's offset.
func strictDecoder(data []byte) *json.Decoder {
	dec := json.NewDecoder(bytes.NewReader(data[leadingSpace(data):]))
	dec.DisallowUnknownFields()
	return dec
}

func leadingSpace(data []byte) int { return len(data) - len(bytes.TrimLeft(data, " \t\r\n")) }

// checkStep rejects an unknown step, and fields that a step does not read.
func checkStep(raw json.RawMessage) error {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(raw, &fields); err != nil {
		return jsonerr.Explain(raw, err)
	}
	var do string
	if err := json.Unmarshal(fields["do"], &do); err != nil {
		return errors.New(`field "do" has to name the step`)
	}
	if stepOf(do) == nil {
		return fmt.Errorf("unknown step %q", do)
	}
	delete(fields, "do")
	delete(fields, "hold")
	if do == "expect" {
		rest, err := json.Marshal(fields)
		if err != nil {
			return err
		}
		var e Expect
		if err := decodeStrict(rest, &e); err != nil {
			return fmt.Errorf("expect: %w", err)
		}
		return e.check()
	}
	known := strings.Fields(stepFields[do])
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if !slices.Contains(known, name) {
			return fmt.Errorf("%s does not read the field %q; it has %s", do, name, strings.Join(known, ", "))
		}
	}
	if err := checkOps(fields["ops"]); err != nil {
		return err
	}
	for _, inner := range []string{"then", "event"} { // steps within a step
		if raw := fields[inner]; len(raw) > 0 && raw[0] == '{' {
			if err := checkStep(raw); err != nil {
				return fmt.Errorf("%s: %w", inner, err)
			}
		}
	}
	return nil
}

// check rejects unknown fields in the expectation.
func (e *Expect) check() error {
	for name, list := range map[string][]map[string]any{"sent": e.Sent, "not_sent": e.NotSent, "last_sent": e.LastSent, "request_counts": e.RequestCounts} {
		for i, want := range list {
			var err error
			if name == "request_counts" {
				want, err = withoutBounds(want)
			}
			if err = cmp.Or(err, checkRequest(want)); err != nil {
				return fmt.Errorf("%s[%d]: %w", name, i, err)
			}
		}
	}
	if err := e.checkNames(); err != nil {
		return err
	}
	for i, want := range e.SentCounts {
		if err := checkRequest(want.Match); err != nil {
			return fmt.Errorf("sent_counts[%d]: %w", i, err)
		}
	}
	return nil
}

func checkRequest(want map[string]any) error {
	api, _ := want["api"].(string)
	if _, ok := requestFields[api]; !ok {
		return fmt.Errorf("there is no control request %q", api)
	}
	known := strings.Fields(requestFields[""] + " " + requestFields[api])
	if api == "" {
		known = strings.Fields(strings.Join(slices.Collect(maps.Values(requestFields)), " "))
	}
	for _, name := range slices.Sorted(maps.Keys(want)) {
		if !slices.Contains(known, name) {
			return fmt.Errorf("%s has no field %q", cmp.Or(api, "no request"), name)
		}
	}
	return nil
}

// withoutBounds returns m without at_least and at_most. It fails if m has neither.
func withoutBounds(m map[string]any) (map[string]any, error) {
	rest := maps.Clone(m)
	maps.DeleteFunc(rest, func(name string, v any) bool {
		_, number := v.(float64)
		return number && (name == "at_least" || name == "at_most")
	})
	if len(rest) == len(m) {
		return nil, errors.New(`it needs a number in "at_least" or "at_most"`)
	}
	return rest, nil
}

// checkNames rejects unknown names in the parts of an expectation that are not structs.
func (e *Expect) checkNames() error {
	if err := onlyFields(e.States, "controller epoch live shutting_down reassigning deleting ineligible partitions replicas"); err != nil {
		return fmt.Errorf("states: %w", err)
	}
	for _, name := range slices.Sorted(maps.Keys(e.Counters)) {
		if bounds, ok := e.Counters[name].(map[string]any); ok {
			rest, err := withoutBounds(bounds)
			if err = cmp.Or(err, onlyFields(rest, "")); err != nil {
				return fmt.Errorf("counters.%s: %w", name, err)
			}
		}
	}
	return nil
}

// checkOps rejects fields that the operations of a transaction do not read.
func checkOps(raw json.RawMessage) error {
	if raw == nil {
		return nil
	}
	var ops []map[string]any
	if err := json.Unmarshal(raw, &ops); err != nil {
		return fmt.Errorf("ops: %w", jsonerr.Explain(raw, err))
	}
	for i, op := range ops {
		if err := onlyFields(op, "op path data version"); err != nil {
			return fmt.Errorf("ops[%d]: %w", i, err)
		}
	}
	return nil
}

func onlyFields(m map[string]any, known string) error {
	for _, name := range slices.Sorted(maps.Keys(m)) {
		if !slices.Contains(strings.Fields(known), name) {
			return fmt.Errorf("unknown field %q", name)
		}
	}
	return nil
}
