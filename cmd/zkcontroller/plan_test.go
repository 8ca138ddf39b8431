package main

import (
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

func TestPlanIsRead(t *testing.T) {
	generated := currentHeading + "\r\n" + movePay("7") + "\r\n\r\n" + proposedHeading + "\r\n" + planForm + "\r\n"
	wide, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(generated)
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{
		planForm, "\ufeff" + planForm, generated, wide, currentHeading + "\n" + planForm,
		`{"current":` + movePay("7") + `,"proposed":` + planForm + `}`,
		`{"ticket":"OPS-7","partitions":[{"topic":"t","why":{},"partition":0,"replicas":[1,2],"log_dirs":["any","any"]}]}`,
	} {
		if moves, err := parsePlan("f", []byte(text)); err != nil || planOf(moves).line() != planForm {
			t.Errorf("%q: %v, %v", text, moves, err)
		}
	}
}

func TestPlanIsRefused(t *testing.T) {
	second := func(entry string) string {
		return "{\"partitions\":[\n" + `{"topic":"t","partition":0,"replicas":[1]},` + "\n" + entry + "\n]}"
	}
	for _, tc := range []struct{ text, want string }{
		{"", "f is empty"},
		{"[]", "f:1:1: expected an object; the form is"},
		{"{\x00}\x00", "UTF-16 without a byte order mark"},
		{planForm + "\n" + planForm, "f:2:1: the file has two plans; keep one"},
		{currentHeading + "\n" + planForm + "\n" + planForm, "f:3:1: the file has two plans"},
		{planForm + "\nEOF", "f:2:1: text follows"},
		{planForm[:30], "f:1:31: the file ends"},
		{proposedHeading + "\n{“a”}", "f:2:2: not valid JSON: unexpected '“'"},
		{topicsForm, `no field "partitions"`},
		{`{"partitions":[]}`, "names no partitions"},
		{`{"partitions":{}}`, `f:1:15: "partitions" must be a list`},
		{`{"version":2}`, "version 2 is unknown"},
		{second(`{"topic":"t",}`), "f:3:14: JSON allows no comma"},
		{second(`{"topic":"t", "partition": "1"}`), `f:3:28: entry 2: "partition" must be a whole number, not "1"`},
		{second(`{"topic":"t","partition":null}`), "not null"},
		{second(`{"topic":"t","topic":"u"}`), `"topic" is given twice`},
		{second(`{"topic":"t","replicas":[1]}`), `f:3:1: entry 2: "partition" is missing`},
		{second(`{"topic":"t","partition":-1}`), "numbers start at 0"},
		{second(`{"topic":"..","partition":0}`), `f:3:10: entry 2: ".."`},
		{second(`{"topic":"t","partition":0,"replicas":[2]}`), "named twice, first in entry 1"},
		{second(`{"topic":"t","partition":1,"replicas":[1],"log_dirs":["/d"]}`), "log_dirs"},
		{movePay(""), "no replicas"},
		{movePay("1,1"), "broker 1 twice"},
		{movePay("-1"), "ids start at 0"},
		{movePay("1,null"), "null is not a broker id"},
	} {
		if _, err := parsePlan("f", []byte(tc.text)); exitCode(err) != 2 || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: %v; want %s", tc.text, err, tc.want)
		}
	}
}
