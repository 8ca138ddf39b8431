package cli

import (
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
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
		{"command", printedBy(t, "timeline", "show", "--admin", c.admin), `Fault: broker 1 killed.*controller [23] took over.*Fault: broker 3 paused.*EndTxn`},
		{"dashboard, newest first", string(page), `EndTxn.*broker 3 paused.*broker 1 left.*controller [23] took over.*broker 1 killed`},
	} {
		if !regexp.MustCompile(`(?si)` + view.want).MatchString(view.text) {
			t.Errorf("%s:\n%s", view.name, view.text)
		}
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
