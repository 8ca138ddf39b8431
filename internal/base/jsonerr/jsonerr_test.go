package jsonerr

import (
	"encoding/json"
	"testing"
)

var explanations = [][2]string{
	{`{“a”:1}`, `invalid character '“' at byte 2`},
	{`{"ä":ä}`, `invalid character 'ä' at byte 7`},
	{`hello`, `invalid character 'h' at byte 1`},
	{` ,{}`, `invalid character ',' at byte 2`},
	{` [1, ]`, `invalid character ']' at byte 6`},
	{`{"a":1,}`, `invalid character '}' at byte 8`},
	{`{"a":1 "b":2}`, `invalid character '"' at byte 8`},
	{`{"a":tru}`, `invalid character '}' at byte 9`},
	{`{"a":01}`, `invalid character '1' at byte 7`},
	{`{"a":1.}`, `invalid character '}' at byte 8`},
	{`"C:\data"`, `invalid character 'd' at byte 5`},
	{`"\u123x"`, `invalid character 'x' at byte 7`},
	{"\"a\nb\"", `invalid character '\n' at byte 3`},
	{`{} x`, `invalid character 'x' at byte 4`},
	{``, `unexpected end of JSON input`},
	{`{"a":tru`, `unexpected end of JSON input`},
	{`[]`, `found a JSON array where an object belongs`},
	{`{"on":"yes"}`, `on: found a JSON string where true or false belongs`},
	{`{"count":65537}`, `count: found a JSON number 65537 where a whole number of at most 16 bits belongs`},
	{`{"configs":{"retention.ms":1}}`, `configs: found a JSON number where a string belongs`},
	{`{"steps":[{},{"name":false}]}`, `steps: found a JSON bool where a string belongs`},
	{`{"steps":{}}`, `steps: found a JSON object where a list belongs`},
}

func TestExplain(t *testing.T) {
	for _, c := range explanations {
		var into struct {
			On      bool              `json:"on"`
			Count   *int16            `json:"count"`
			Configs map[string]string `json:"configs"`
			Steps   []struct {
				Name string `json:"name"`
			} `json:"steps"`
		}
		text := []byte(c[0])
		if err := Explain(text, json.Unmarshal(text, &into)); err == nil || err.Error() != c[1] {
			t.Errorf("%s: got %v, want %s", text, err, c[1])
		}
	}
}

// The text before the located byte has no mistake, and nothing behind that byte matters.
func FuzzLocate(f *testing.F) {
	for _, c := range explanations {
		f.Add([]byte(c[0]))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		at := Locate(text)
		if at == len(text) {
			return
		}
		if json.Valid(text) || Locate(text[:at]) != at || Locate(text[:at+1]) != at {
			t.Errorf("%q: located at %d", text, at)
		}
	})
}
