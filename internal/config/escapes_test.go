package config

import "testing"

func TestSurrogatePairs(t *testing.T) {
	for name, content := range map[string]string{"a.properties": `broker.rack=\ud842\udfb7\u7530`, "a.json": `{"broker.rack": "\ud842\udfb7\u7530"}`} {
		if c, err := Load(Source{File: write(t, name, content)}); err != nil || c.Rack != "𠮷田" {
			t.Errorf("%s: %v", name, err)
		}
	}
}
