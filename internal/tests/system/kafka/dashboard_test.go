package kafka

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// dashboardURL is the address of a running "dashboard --zookeeper", without the last slash.
type dashboardURL string

// startDashboard returns when the dashboard has read the cluster.
func startDashboard(t *testing.T, zk string) (d dashboardURL) {
	c, printed := program.Start(t, "dashboard", "dashboard", "--zookeeper", zk), regexp.MustCompile(`Dashboard (\S+)/\n`)
	testenv.Eventually(t, "the dashboard's address", func() bool { return printed.MatchString(c.Output()) })
	d = dashboardURL(printed.FindStringSubmatch(c.Output())[1])
	d.get(t, "/api/v1/cluster", nil)
	return d
}

// get returns an answer, and decodes it unless into is nil.
func (d dashboardURL) get(t *testing.T, path string, into any) string {
	t.Helper()
	resp, err := http.Get(string(d) + path)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err == nil && into != nil {
		err = json.Unmarshal(body, into)
	}
	if err != nil || resp.StatusCode != http.StatusOK {
		t.Fatalf("%s: %s, %v: %s", path, resp.Status, err, body)
	}
	return string(body)
}

func (d dashboardURL) awaitRow(t *testing.T, partition string, leader int, isr ...int) {
	t.Helper()
	testenv.Eventually(t, fmt.Sprintf("the map has %s led by %d with %v", partition, leader, isr), func() bool {
		var row struct {
			Leader int
			ISR    []int
		}
		d.get(t, "/api/v1/partitions/"+partition, &row)
		return row.Leader == leader && slices.Equal(slices.Sorted(slices.Values(row.ISR)), isr)
	})
}

// awaitChange returns the event with a change of a partition, and checks that it names Kafka's broker 100 as the controller.
func (d dashboardURL) awaitChange(t *testing.T, partition string, is func(from, to timeline.State) bool) (found timeline.Event) {
	t.Helper()
	testenv.Eventually(t, "the timeline has the change of "+partition, func() bool {
		var page struct{ Events []timeline.Event }
		d.get(t, "/api/v1/events?partition="+partition, &page)
		for _, found = range slices.Backward(page.Events) {
			if slices.ContainsFunc(found.Changes, func(c timeline.Change) bool { return c.From != nil && is(*c.From, c.To) }) {
				return true
			}
		}
		return false
	})
	if found.Controller != 100 || found.Epoch != 1 || found.Source != timeline.FromWatch {
		t.Errorf("want controller 100 in epoch 1, got %+v", found)
	}
	return found
}

func (d dashboardURL) wantPhrases(t *testing.T, path string, phrases ...string) {
	t.Helper()
	page := d.get(t, path, nil)
	for _, phrase := range phrases {
		if !strings.Contains(strings.ToLower(page), phrase) {
			t.Errorf("%s lacks %q:\n%s", path, phrase, page)
		}
	}
}

func (d dashboardURL) showsThatBroker3FellBehind(t *testing.T) {
	d.awaitRow(t, "orders-0", 1, 1, 2)
	e := d.awaitChange(t, "orders-0", func(from, to timeline.State) bool {
		return slices.Equal(kafka.Without(from.ISR, to.ISR), []kafka.BrokerID{3})
	})
	d.wantPhrases(t, fmt.Sprint("/timeline/", e.RingSeq), "broker 3 fell behind", "orders-0")
	d.wantPhrases(t, "/", "under-replicated", "cell out")
}

func (d dashboardURL) showsThatBroker2Died(t *testing.T) {
	d.awaitRow(t, "orders-1", 1, 1)
	e := d.awaitChange(t, "orders-1", func(from, to timeline.State) bool { return from.Leader == 2 && to.Leader == 1 })
	d.wantPhrases(t, fmt.Sprint("/timeline/", e.RingSeq), "broker 2 left", "orders-1", "controller 100, controller epoch 1")
	d.wantPhrases(t, "/", "broker 2 is down", "cell down")
}
