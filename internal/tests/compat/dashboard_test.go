package compat

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
)

// awaitPage repeats a GET until it succeeds and has want, and returns the body.
func awaitPage(t *testing.T, address, route, want string) (page string) {
	t.Helper()
	eventually(t, func() error {
		status, text, err := request("GET", "http://"+address+route, "")
		if page = text; err == nil && (status != http.StatusOK || !strings.Contains(text, want)) {
			err = fmt.Errorf("GET %s: status %d; want 200 and %q in:\n%s", route, status, want, text)
		}
		return err
	})
	return page
}

// routeFacts returns the status and media type of a route's answer, and its fields if it is JSON.
// A form makes the request a POST from the server's own page.
func routeFacts(t *testing.T, address, route string, form url.Values) []string {
	t.Helper()
	method := http.MethodGet
	if form != nil {
		method = http.MethodPost
	}
	req, err := http.NewRequestWithContext(t.Context(), method, "http://"+address+route, strings.NewReader(form.Encode()))
	must(t, err)
	if form != nil {
		req.Header.Set("Origin", "http://"+address)
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	resp, err := http.DefaultTransport.RoundTrip(req) // a redirect is a fact too
	must(t, err)
	defer resp.Body.Close()
	name := method + " " + route
	media, _, _ := strings.Cut(resp.Header.Get("Content-Type"), ";")
	facts := []string{strings.TrimSpace(fmt.Sprintf("%s: status %d %s", name, resp.StatusCode, media))}
	if media != "application/json" {
		return facts
	}
	body, err := io.ReadAll(resp.Body)
	must(t, err)
	return append(facts, fields(name, string(body))...)
}

// TestDashboardOfFiles checks the routes that only read, and their JSON fields.
func TestDashboardOfFiles(t *testing.T) {
	t.Parallel()
	routes := []string{"/api/v1/cluster", "/api/v1/partitions?limit=1", "/api/v1/partitions/orders-0", "/api/v1/partitions/missing-0",
		"/api/v1/znodes/brokers/topics", "/api/v1/znodes/controller", "/api/v1/events",
		"/", "/?follow=orders-0", "/topics", "/topic/orders", "/partitions", "/partition/orders-0", "/timeline", "/timeline/1", "/znodes/brokers"}
	for flag, file := range map[string]string{"snapshot": sampleSnapshot, "event-log": sampleLog} {
		t.Run(flag, func(t *testing.T) {
			address := freeAddress(t)
			start(t, "dashboard --listen "+address+" --"+flag+" "+file)
			awaitPage(t, address, "/api/v1/partitions", topic)
			var facts []string
			for _, route := range routes {
				facts = append(facts, routeFacts(t, address, route, nil)...)
			}
			checkFacts(t, "dashboard-"+flag, facts)
		})
	}
}

// TestDashboardOfDev checks the routes that need a live cluster.
func TestDashboardOfDev(t *testing.T) {
	t.Parallel()
	admin := freeAddress(t)
	start(t, "dev --topic orders:1:3 --admin "+admin)
	var facts []string
	brokerID := regexp.MustCompile(`\.\d+`) // which brokers have answered depends on timing
	for _, fact := range fields("GET /api/v1/partitions/orders-0", awaitPage(t, admin, "/api/v1/partitions/orders-0", `"high_watermark"`)) {
		if strings.Contains(fact, "$.logs") {
			facts = append(facts, brokerID.ReplaceAllString(fact, ".ID"))
		}
	}
	awaitPage(t, admin, "/readyz", "")
	token := regexp.MustCompile(`name="token" value="([^"]+)"`).FindStringSubmatch(awaitPage(t, admin, "/stories", `name="token"`))
	if token == nil {
		t.Fatal("/stories has no token")
	}
	for _, route := range []string{"/", "/api/v1/cluster", "/api/v1/events", "/api/v1/stream", "/actions", "/actions/create-topic?topic=new", "/stories", "/groups"} {
		facts = append(facts, routeFacts(t, admin, route, nil)[0]) // the fields depend on timing
	}
	facts = append(facts, routeFacts(t, admin, "/actions/create-topic", url.Values{"token": {token[1]}, "topic": {"new"}})...)
	checkFacts(t, "dashboard-dev", facts)
}
