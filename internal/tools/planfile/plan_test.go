package planfile

import (
	"fmt"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

func movePay(replicas string) string {
	return `{"partitions":[{"topic":"pay","partition":0,"replicas":[` + replicas + `]}]}`
}

func TestCheck(t *testing.T) {
	for text, want := range map[string]string{
		PlanForm: "", `{"partitions":[]}`: "",
		"{":                               "invalid-json plan",
		"{}":                              "missing-field plan",
		`{"version":2}`:                   "unsupported-version plan.version",
		movePay(""):                       "empty-replicas pay-0",
		movePay("1,1"):                    "duplicate-replica pay-0",
		movePay(`1,2],"log_dirs":["any"`): "log-dirs-size pay-0",
		`{"partitions":[7,{"topic":"t","partition":"4"}]}`: "wrong-type plan.partitions[0] wrong-type plan.partitions[1]",
		`{"partitions":[{"topic":"t","partiton":4}]}`:      "missing-field plan.partitions[0] unknown-field plan.partitions[0]",
	} {
		var got []string
		_, _, findings := Check("f", []byte(text))
		for _, f := range findings {
			got = append(got, f.Name, f.About)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: %v, want %s", text, got, want)
		}
	}
}

func TestSizes(t *testing.T) {
	const logDirs = "Querying brokers for log directories information\r\n" + `{"version":1,"brokers":[{"broker":1,"logDirs":[
		{"partitions":[{"partition":"a-b-0","size":9}]},{"partitions":[{"partition":"a-b-0","size":4}]}]}]}`
	for text, want := range map[string]string{
		"\ufeff" + `{"Pay-0":5,"pay-0":6}`: "map[Pay-0:5 pay-0:6]", logDirs: "map[a-b-0:9]",
		`{"pay":5}`: "not a partition", `{"pay-0":"5"}`: "whole number", `{"pay-0":-1}`: "whole number",
		`{"pay-0":5`: "cut off", "{}": "no sizes", "": "is empty",
	} {
		if got := fmt.Sprint(ParseSizes("f", []byte(text))); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", text, got, want)
		}
	}
}

func TestPlanIsRead(t *testing.T) {
	generated := CurrentHeading + "\r\n" + movePay("7") + "\r\n\r\n" + ProposedHeading + "\r\n" + PlanForm + "\r\n"
	wide, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(generated)
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{
		PlanForm, "\ufeff" + PlanForm, generated, wide, CurrentHeading + "\n" + PlanForm,
		`{"current":` + movePay("7") + `,"proposed":` + PlanForm + `}`,
		`{"ticket":"OPS-7","partitions":[{"topic":"t","why":{},"partition":0,"replicas":[1,2],"log_dirs":["any","any"]}]}`,
	} {
		if moves, err := Parse("f", []byte(text)); err != nil || Of(moves).String() != PlanForm {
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
		{PlanForm + "\n" + PlanForm, "f:2:1: the file has two plans; keep one"},
		{CurrentHeading + "\n" + PlanForm + "\n" + PlanForm, "f:3:1: the file has two plans"},
		{PlanForm + "\nEOF", "f:2:1: text follows"},
		{PlanForm[:30], "f:1:31: the file ends"},
		{ProposedHeading + "\n{“a”}", "f:2:2: not valid JSON: unexpected '“'"},
		{TopicsForm, `no field "partitions"`},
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
		{second(`{"topic":"t","partition":1,"replicas":[1,2],"log_dirs":["/d"]}`), "log_dirs has length 1 and replicas 2"},
		{second(`{"topic":"t","partition":1,"replicas":[1],"log_dirs":[null]}`), "an absolute path"},
		{movePay(""), "no replicas"},
		{movePay("1,1"), "broker 1 twice"},
		{movePay("-1"), "ids start at 0"},
		{movePay("1,null"), "null is not a broker id"},
	} {
		if _, err := Parse("f", []byte(tc.text)); err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: %v; want %s", tc.text, err, tc.want)
		}
	}
}

func TestLongInputIsRefusedBriefly(t *testing.T) {
	long := strings.Repeat("a", 10_000)
	for text, want := range map[string]string{
		movePay(strings.Repeat("1,", 32767) + "1"):  "32768 replicas, but Kafka allows 32767",
		`{"partitions":[{"topic":"` + long + `"}]}`: "longer than 249 characters",
		`{"` + long + `":1,"` + long + `":1}`:       "is given twice",
	} {
		if _, err := Parse("f", []byte(text)); err == nil || !strings.Contains(err.Error(), want) || len(err.Error()) > 400 {
			t.Errorf("%.500v; want %s", err, want)
		}
	}
}

func FuzzParseCurrent(f *testing.F) {
	f.Add(CurrentHeading + "\n" + PlanForm + "\n\n" + ProposedHeading + "\n" + PlanForm)
	f.Add(`{"current":` + PlanForm + `,"proposed":` + PlanForm + `}`)
	f.Add(PlanForm)
	f.Fuzz(func(t *testing.T, text string) {
		current := ParseCurrent([]byte(text))
		if current == nil {
			return
		}
		if _, err := Parse("back", []byte(Of(current).String())); err != nil {
			t.Errorf("the rollback %v is not a valid plan: %v", current, err)
		}
	})
}
