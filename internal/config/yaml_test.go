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

func TestSlipsInYAMLGetTheirLineAndARemedy(t *testing.T) {
	const (
		remedy   = "write KEY: VALUE, with special characters in quotes"
		noColon  = "a key lacks its colon and space; " + remedy
		other    = "the text is not YAML or JSON; check the indentation, use no tabs, and " + remedy
		unclosed = "a comma or a closing bracket is missing; add it, or put special characters in quotes"
	)
	for _, tc := range []struct{ text, want string }{
		{"zkc.isr.change.linger.ms=1000\n", "near line 1: " + noColon},
		{"# times\n\nzkc.isr.change.linger.ms:1000", "near line 3: " + noColon},
		{"ssl.key.password=Hunter2\nbroker.id=1\nbroker.rack: a\n", "near line 3: " + other},
		{"broker.id: 1\r\nssl.key.password:Hunter2\r\nbroker.rack: a\r\n", "near line 2: " + noColon},
		{"broker.id: 1\nssl.key.password:\nHunter2\n", "near line 3: " + noColon},
		{"broker.id: 1\n---\nbroker.rack=a\n", "near line 3: " + noColon},
		{"broker.id: 1\rbroker.rack=a\r", "near line 2: " + noColon},
		{`log.dirs: "C:\kafka"`, "a backslash is inside double quotes; double it"},
		{`{"log.dirs": "C:\users"}`, "a backslash is inside double quotes; double it"},
		{"ssl.key.password=Hunter2: [[a]]", "line 1: ssl.key.password=(hidden) has a list or a map inside a list; give plain values"},
		{"broker:\n\tid: 1\n", "near line 2: " + other},
		{"broker.id: 1\n  broker.rack: a\n", "near line 2: " + other},
		{"log.dirs: a\nbroker:\n    id: 1\n  rack: a\nnum.partitions: 1\n", "near line 3: " + other},
		{"ssl.key.password: Hunter2: more\n", other},
		{"ssl.key.password: 'Hunter2\nbroker.id: 1\nbroker.rack: a\n", "near line 4: a quote is never closed; add the closing quote"},
		{"ssl.key.password: @Hunter2\nbroker.id: 1\n", other},
		{"log.dirs: [a,\n  b]\nssl.key.password: *Hunter2\nbroker.id: 1\n",
			"a value begins with *, but no anchor has its name; put the value in single quotes, or define the anchor above it"},
		{"{\n // the id\n \"broker.id\": 1\n}", "line 2 has a comment, which JSON does not allow; remove it"},
		{"{\"listeners\": \"A://:1\",\n\n\"broker.rack\": \"a\" /* east */}", "line 3 has a comment, which JSON does not allow; remove it"},
		{"{\n\"broker.id\": 1,\n/* why */ \"min.insync.replicas\": 2\n}", "line 3 has a comment, which JSON does not allow; remove it"},
		{"{\"broker\": {\n// was: 2\n}}", "line 2 has a comment, which JSON does not allow; remove it"},
		{"broker.id: 1\n// ssl.key.password: Hunter2\n", "line 2 has a comment, which JSON does not allow; remove it"},
		{"broker.rack: a\nbroker.id: {{ id }}\nlog.dirs: a\n", other},
		{"!Hunter2\n", "near line 1: " + other},
		{"- broker.id: 1\n- broker.rack: a\n", "near line 1: " + other},
		{"broker.id: 1\nlog.dirs: [a, b\nbroker.rack: a\n", "near line 1: " + unclosed},
		{"{\n\t\"broker.id\": 1,\n\t\"broker.rack\": \"a\"\n\t\"log.dirs\": \"a\"\n}\n", "near line 3: " + unclosed},
		{"broker.id: 1\nbroker.rack: a\nbroker.id: 2\n", "line 3 repeats a key of line 1; keep one"},
		{"ssl.key.password: {Hunter2, Hunter2}\n", "line 1 repeats a key of line 1; keep one"},
		{"broker.id: 1\nbroker.rack: caf\xe9\nlog.dirs: a\n", "line 2 is not UTF-8; save the file as UTF-8"},
	} {
		path := write(t, "a.yaml", tc.text)
		if _, err := Load(Source{File: path}); err == nil || err.Error() != path+": "+tc.want {
			t.Errorf("%q:\n got %v\nwant %s", tc.text, err, tc.want)
		}
	}
}

func TestSlashesInQuotesAndValuesAreNoComment(t *testing.T) {
	for _, text := range []string{`{"//": "why", "/* note */": "", "log.dirs": "//host/share"}`, "log.dirs: //host/share", "log.dirs: [//host/share]"} {
		if s := mustLoad(t, Source{File: write(t, "a.json", text)}).Lookup("log.dirs"); s.Value != "//host/share" {
			t.Errorf("%s: %v", text, s)
		}
	}
}
