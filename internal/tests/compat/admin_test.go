package compat

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
)

func request(method, url, body string) (status int, text string, err error) {
	req, err := http.NewRequest(method, url, strings.NewReader(body))
	if err != nil {
		return 0, "", err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, "", err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	return resp.StatusCode, string(b), err
}

// adminFacts checks the routes of an admin port, and returns the names, types and labels of its metrics.
func adminFacts(t *testing.T, admin string) (facts []string) {
	t.Helper()
	var page string
	for _, route := range []string{"/readyz", "/livez", "/debug/pprof/", "/debug/pprof/cmdline", "/debug/pprof/symbol",
		"/debug/pprof/trace?seconds=0.01", "/debug/pprof/profile?seconds=1", "/metrics"} {
		eventually(t, func() error {
			status, text, err := request("GET", "http://"+admin+route, "")
			if page = text; err == nil && status != http.StatusOK {
				err = fmt.Errorf("GET %s: status %d: %s", route, status, text)
			}
			if err == nil && strings.Contains(text, "zkc_event_seconds") && !strings.Contains(text, "zkc_snapshot_age_seconds") {
				err = fmt.Errorf("GET %s: no gauges of the controller", route) // left out while its loop is slow
			}
			return err
		})
	}
	label := regexp.MustCompile(`(\w+)="`)
	for line := range strings.Lines(page) {
		line, isType := strings.CutPrefix(strings.TrimSpace(line), "# TYPE ")
		switch name, labels, _ := strings.Cut(line, "{"); {
		case strings.HasPrefix(line, "#"), strings.HasPrefix(line, "go_"), strings.HasPrefix(line, "process_"):
		case isType:
			facts = append(facts, line)
		default:
			for _, m := range label.FindAllStringSubmatch(labels, -1) {
				facts = append(facts, name+" label "+m[1])
			}
		}
	}
	return facts
}

func TestAdminPortOfDev(t *testing.T) {
	t.Parallel()
	zk, admin := freeAddress(t), freeAddress(t)
	start(t, "dev --listen "+zk+" --admin "+admin)
	fill(t, zk, "1:2")
	facts := adminFacts(t, admin)
	for _, body := range []string{`{"broker":1,"op":"status"}`, `{"broker":1,"op":"unknown"}`, `{"unknown":1}`} {
		status, text, err := request("POST", "http://"+admin+"/fault", body)
		must(t, err)
		facts = append(append(facts, fields(body, text)...), fmt.Sprintf("%s: status %d", body, status))
	}
	checkFacts(t, "admin-dev", facts)
}

func TestAdminPortsOfRunAndBroker(t *testing.T) {
	t.Parallel()
	zk, controller, brokers := freeAddress(t), freeAddress(t), freeAddress(t)
	start(t, "zookeeper --listen "+zk)
	start(t, "run --broker-id 100 --listener PLAINTEXT://"+freeAddress(t)+" --zookeeper "+zk+" --admin "+controller)
	start(t, "broker --ids 1-3 --zookeeper "+zk+" --admin "+brokers)
	fill(t, zk, "1")
	for name, admin := range map[string]string{"run": controller, "broker": brokers} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			checkFacts(t, "admin-"+name, adminFacts(t, admin))
		})
	}
}
