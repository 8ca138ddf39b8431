package config

import (
	"strings"
	"testing"
)

func TestYAMLSyntaxDoesNotSwallowAPassword(t *testing.T) {
	for _, key := range []string{"ssl.key.password", "listener.name.a.ssl.key.password"} {
		for _, value := range []string{"!Hunter2", "!!Hunter2", "!Hunter2 more", "&Hunter2", "{Hunter2}", "{Hunter2: more}", "[Hunter2]"} {
			_, err := Load(Source{File: write(t, "a.yaml", "broker.id: 1\n"+key+": "+value+"\n")})
			if err == nil || !strings.Contains(err.Error(), "line 2: the value of "+key) || strings.Contains(err.Error(), "Hunter2") {
				t.Errorf("%s: %v", value, err)
			}
			if c := mustLoad(t, Source{File: write(t, "a.yaml", key+": '"+value+"'")}); c.Lookup(key).Value != value {
				t.Errorf("%s in quotes: %v", value, c.Lookup(key))
			}
		}
	}
	c := mustLoad(t, Source{File: write(t, "a.yaml", "ssl.key.password: &p !!str 012\nssl.keystore.password: *p\n")})
	if s := c.Lookup("ssl.keystore.password"); s.Value != "012" {
		t.Error(s)
	}
}
