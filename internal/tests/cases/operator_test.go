package main

import (
	"slices"
	"strings"
	"testing"
)

// checkFoundByTools fails if a log line met an expectation that doctor or rehearse should meet.
func checkFoundByTools(t *testing.T, c *Case, out outcome) {
	t.Helper()
	if !slices.ContainsFunc(c.When, func(s Step) bool { return s.Cmd == "doctor" || s.Cmd == "rehearse" }) {
		return
	}
	for _, e := range c.Then.Errors {
		ofWritingTool := slices.ContainsFunc(c.When, func(s Step) bool { return s.Cmd != "" && s.Topic == e.About })
		if !ofWritingTool && !slices.ContainsFunc(out.findings, e.metBy) {
			t.Errorf("no finding meets %+v: %s", e, asJSON(out.findings))
		}
	}
}

func TestToolSteps(t *testing.T) {
	const state, doctor = "/brokers/topics/t/partitions/0/state", `{"do":"tool","cmd":"doctor"}`
	for _, row := range []struct{ when, then string }{
		{`{"do":"zk-acl","path":"` + state + `","deny":"read"},` + doctor,
			`"errors":[{"kind":"no-auth","about":"` + state + `"}],"result":{"complete":false,"topics_read":1}`},
		{`{"do":"zk-acl","path":"` + state + `","deny":"write"},{"do":"unregister","broker":1},` + doctor,
			`"errors":[{"kind":"no-auth","about":"` + state + `","says":"write"}]`},
		{`{"do":"unregister","broker":1},` + doctor + `,{"do":"tool","cmd":"rehearse","stop_broker":2}`,
			`"errors":[{"kind":"would-lose-leader","about":"broker 2","says":"2"}],
			 "result":{"doctor":{"brokers_read":[2,3]},"rehearse":{"offline":["t-0","t-1"]},"accepted":false}`},
		{`{"do":"tool","cmd":"generate","topics":["t"],"brokers":[3]},{"do":"tool","cmd":"generate","topics":"all","brokers":[2,3]}`,
			`"errors":[{"kind":"too-few-brokers","about":"t"}],"result":[{"accepted":false},{"accepted":true,"topics":["t"],"skipped":[]}]`},
	} {
		var c Case
		data := `{"given":{"brokers":[{"id":1,"epoch":5},{"id":2,"epoch":6},{"id":3,"epoch":7}],"znodes":{"/controller_epoch":"3"}},
		 "when":[{"do":"generate-topics","count":1,"name":"t","partitions":2,"replicas":[1,2]},{"do":"elect","broker":3},` + row.when + `],"then":{` + row.then + `}}`
		if err := decodeStrict([]byte(data), &c); err != nil {
			t.Fatal(err)
		}
		out := play(t.Context(), &c)
		if why := append(out.fails, out.skips...); len(why) > 0 {
			t.Errorf("%s:\n%s", row.when, strings.Join(why, "\n"))
		}
		checkFoundByTools(t, &c, out)
	}
}
