package cli

import (
	"io"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestEventLogHasFaultsAndWhoCreatedATopic(t *testing.T) {
	log := filepath.Join(t.TempDir(), "events.jsonl")
	lines, end := runDev(t, "--event-log", log, "--set", "offsets.topic.num.partitions=1")
	bootstrap := nextMatch(t, lines, `^Brokers +(\S+)`)
	c := fixtureClient{t, nextMatch(t, lines, `^Admin +(\S+)`)}
	nextMatch(t, lines, "^Ready")
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(bootstrap, ",")...), kgo.ClientID("<b>\n"))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	// It waits for each topic, since the controller would sort two that it finds at once by name.
	createBy := func(req kmsg.Request, topic string) {
		if _, err := client.SeedBrokers()[0].Request(t.Context(), req); err != nil {
			t.Fatal(err)
		}
		c.ok("partitions/"+topic+"/0?leader=any", "", new(any))
	}
	createBy(&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("t")}}, AllowAutoTopicCreation: true}, "t")
	createBy(&kmsg.FindCoordinatorRequest{CoordinatorKey: "g", CoordinatorKeys: []string{"g"}}, "__consumer_offsets")
	c.fault("kill", 1) // the controller, which moves away before the broker hears of the fault
	resp, err := http.Get("http://" + c.admin + "/timeline?topic=t")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	page, _ := io.ReadAll(resp.Body)
	route := strings.Join(c.timeline(), "\n")
	end()

	const by = `created by a Metadata request of client "<b>\\n"`
	shown := strings.Join(strings.Fields(printedBy(t, "timeline", "show", log)), " ")
	for _, view := range []struct{ name, text, want string }{
		{"route", route, `^t: 1 partition ` + by + `\n__consumer_offsets: 1 partition created by a FindCoordinator request of client "<b>\\n"\nbroker 1 killed`},
		{"dashboard", string(page), `t was created by a Metadata request of client &#34;&lt;b&gt;\\n`},
		{"log", shown, `TopicAutoCreated: topic t was ` + by + `.*TopicChange.*Fault: broker 1 killed.*broker 1 left`},
		{"replay", printedBy(t, "timeline", "replay", log), `\S`},
	} {
		if !regexp.MustCompile(view.want).MatchString(view.text) || strings.Contains(view.text, "damaged") {
			t.Errorf("%s:\n%s", view.name, view.text)
		}
	}
}
