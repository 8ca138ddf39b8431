package cli

import (
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestEveryViewOfTheHistoryHasTheFaults(t *testing.T) {
	c, ready := devWithRoutes(t, "--topic", "t:3:3")
	c.fault("kill", 1) // the controller
	c.fault("pause", 3)
	c.ok("faults", `{"op":"lose-answer","api":"EndTxn"}`, new(any))
	resp, err := http.Get(ready["dashboard"] + "timeline")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	page, _ := io.ReadAll(resp.Body)
	for _, view := range []struct{ name, text, want string }{
		{"route", strings.Join(c.timeline(), "\n"), `^broker 1 killed.*took over.*broker 1 left.*broker 3 paused.*EndTxn`},
		// It sorts by when events began, and a standby that is still starting takes over in its Startup event.
		{"command", printedBy(t, "timeline", "show", "--admin", c.admin),
			`(Fault: broker 1 killed.*controller [23] took over|Startup: controller [23] took over.*Fault: broker 1 killed).*broker 1 left.*Fault: broker 3 paused.*EndTxn`},
		{"dashboard, newest first", string(page), `EndTxn.*broker 3 paused.*broker 1 left.*controller [23] took over.*broker 1 killed`},
	} {
		if !regexp.MustCompile(`(?si)` + view.want).MatchString(view.text) {
			t.Errorf("%s:\n%s", view.name, view.text)
		}
	}
}

func TestEveryViewOfTheHistoryHasTheLosses(t *testing.T) {
	lines, end := runDev(t, "--brokers", "2", "--topic", "other:1:2", "--set", "controlled.shutdown.enable=false")
	defer end()
	bootstrap := nextMatch(t, lines, `^Brokers +(\S+)`)
	c := fixtureClient{t, nextMatch(t, lines, `^Admin +(\S+)`)}
	nextMatch(t, lines, "^Ready")
	printedBy(t, "topics", "create", "--bootstrap-server", bootstrap, "--topic", "t", "--replica-assignment", "1:2", "--config", "unclean.leader.election.enable=true")
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(bootstrap, ",")...), kgo.ClientID("<b>\n"), kgo.DisableIdempotentWrite())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	c.fault("kill", 2)
	produceTo(t, client, "t")
	c.fault("stop", 1) // which saves its high watermark
	c.fault("start", 2)
	const lost = `t-0: 1 acknowledged record lost: offset 0 with acks=all from client "<b>\\+n" \(broker 2 was elected in leader epoch \d+ and lacks them\)`
	const dropped = `t-0: broker 1 dropped committed records`
	nextMatch(t, lines, lost)
	const listed = `^{"losses":\[{"topic":"t","partition":0,"first_offset":0,"last_offset":0,"records":1,"acks":-1,"client_id":"[^"]+","election":{"leader":2,[^}]+},"merged":false}\]}$`
	if status, answer := c.send("lost-records", ""); status != http.StatusOK || !regexp.MustCompile(listed).MatchString(answer) {
		t.Errorf("%d %s", status, answer)
	}
	if status, answer := c.send("lost-records?topic=t", ""); status != http.StatusBadRequest {
		t.Errorf("with a parameter: %d %s", status, answer)
	}
	c.fault("start", 1)
	nextMatch(t, lines, dropped)
	show := func(more ...string) string {
		wrapped := printedBy(t, append([]string{"timeline", "show", "--admin", c.admin}, more...)...)
		return strings.Join(strings.Fields(wrapped), " ")
	}
	for _, view := range []struct{ name, text, want string }{
		{"route", strings.Join(c.timeline(), "\n"), lost + ".*" + dropped},
		{"command", show("--partition", "t-0"), "RecordsLost: " + lost + ".*CommittedRecordsDropped: " + dropped},
		{"JSON", show("--event", "RecordsLost", "-o", "json"), `"partition": ?"t-0",\s*"losses": ?\[\s*{\s*"topic": ?"t"`},
	} {
		if !regexp.MustCompile(`(?s)`+view.want).MatchString(view.text) || strings.Count(view.text, "dropped committed") > 1 {
			t.Errorf("%s:\n%s", view.name, view.text)
		}
	}
	if other := show("--topic", "other"); strings.Contains(other, "Records") {
		t.Errorf("another topic has the events:\n%s", other)
	}
}

func TestChangesOfShapeAreInTheHistory(t *testing.T) {
	c, _ := devWithRoutes(t, "--topic", "t:1:3")
	for _, body := range []string{`"add-broker"`, `"move-leader","broker":4,"partitions":["t-0"]`, `"delete-topic","topic":"t"`} {
		c.ok("faults", `{"op":`+body+`}`, new(any))
	}
	want := `(?s)^broker 4 added\nbroker 4 is asked to lead \(t-0\)\nt-0: reassigning.*topic t is being deleted\nt: deleted$`
	if got := strings.Join(c.timeline(), "\n"); !regexp.MustCompile(want).MatchString(got) {
		t.Error(got)
	}
}
