package compat

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestCommandsAndFlags reads the shell completion, which does not depend on the layout of the help.
func TestCommandsAndFlags(t *testing.T) {
	t.Parallel()
	var facts []string
	complete := func(path, prefix string) []string {
		cmd := command(t, "__complete "+path)
		cmd.Args = append(cmd.Args, prefix)
		out, err := cmd.Output()
		must(t, err)
		var words []string
		for line := range strings.Lines(string(out)) {
			if word, _, described := strings.Cut(line, "\t"); described && word != "help" {
				words = append(words, word)
				facts = append(facts, "zkcontroller"+path+" "+word)
			}
		}
		return words
	}
	var visit func(path string)
	visit = func(path string) {
		complete(path, "-")
		for _, sub := range complete(path, "") {
			if !strings.HasPrefix(sub, "-") {
				visit(path + " " + sub)
			}
		}
	}
	visit("")
	checkFacts(t, "commands", facts)
}

func TestKeysAndDefaults(t *testing.T) {
	t.Parallel()
	out, _ := run(t, "config show -o json")
	var rows []struct{ Key, Value string }
	must(t, json.Unmarshal([]byte(out), &rows))
	var facts []string
	for _, r := range rows {
		if r.Key == "listener.security.protocol.map" { // a map: its order means nothing
			r.Value = strings.Join(slices.Sorted(strings.SplitSeq(r.Value, ",")), ",")
		}
		facts = append(facts, fmt.Sprintf("%s %q", r.Key, r.Value))
	}
	checkFacts(t, "keys", facts)
}

// fields returns the path and type of every value in a JSON text; a null has no type.
// It returns nil if the text is not JSON.
func fields(prefix, text string) (facts []string) {
	var walk func(path string, v any)
	walk = func(path string, v any) {
		switch v := v.(type) {
		case map[string]any:
			for name, field := range v {
				walk(path+"."+name, field)
			}
			path += " object"
		case []any:
			for _, element := range v {
				walk(path+"[]", element)
			}
			path += " array"
		case string, bool, float64:
			path += fmt.Sprintf(" %T", v)
		}
		facts = append(facts, path)
	}
	var v any
	if json.Unmarshal([]byte(text), &v) == nil {
		walk(prefix+": $", v)
	}
	return facts
}

// outcome runs a command with hidden appended, and returns its exit code and JSON fields.
func outcome(t *testing.T, args, hidden string) []string {
	t.Helper()
	out, code := run(t, args+" "+hidden)
	return append(fields(args, out), fmt.Sprintf("%s: exit %d", args, code))
}

func TestWithoutCluster(t *testing.T) {
	t.Parallel()
	var facts []string
	for _, args := range []string{"version", "unknown", "topics list", "topics list --unknown", "run", "broker", "broker fault",
		"config show --origin -o json", "cases run missing", "dev --brokers 0", "dev -- false", "dev -- ./missing", "dev -- ./doc.go",
		"dev -- printenv ZKC_ZOOKEEPER ZKC_BOOTSTRAP_SERVERS", "dev --records=false --profile A --lag-time-ms 5000 -- true"} {
		facts = append(facts, outcome(t, args, "")...)
	}
	for _, args := range []string{"topics list --timeout 100ms --zookeeper", "topics list --timeout 100ms --bootstrap-server",
		"status --timeout 100ms --zookeeper", "broker fault --broker 1 --op status --admin"} {
		facts = append(facts, outcome(t, args, freeAddress(t))...)
	}
	checkFacts(t, "without-cluster", facts)
}

// firstBroker waits for a controller and broker 1, and returns the broker's address.
func firstBroker(t *testing.T, zk string) string {
	t.Helper()
	awaitOutput(t, "status --health --broker 1 --zookeeper "+zk, "")
	return brokerAddresses(t, zk)[0]
}

// brokerAddresses returns the addresses of the registered brokers.
func brokerAddresses(t *testing.T, zk string) (addresses []string) {
	t.Helper()
	var status struct {
		Brokers []struct{ Endpoints []string }
	}
	must(t, json.Unmarshal([]byte(awaitOutput(t, "status -o json --zookeeper "+zk, "")), &status))
	for _, b := range status.Brokers {
		addresses = append(addresses, strings.TrimPrefix(b.Endpoints[0], "PLAINTEXT://"))
	}
	return addresses
}

// TestTools checks exit codes and JSON fields of the tools, by znode and by request.
func TestTools(t *testing.T) {
	t.Parallel()
	for _, way := range []string{"zookeeper", "bootstrap-server"} {
		t.Run(way, func(t *testing.T) {
			zk, admin := freeAddress(t), freeAddress(t)
			start(t, "dev --profile 3.9 --topic first:1:3 --listen "+zk+" --admin "+admin)
			target := " -o json --" + way + " " + map[string]string{"zookeeper": zk, "bootstrap-server": firstBroker(t, zk)}[way]
			awaitOutput(t, "topics list"+target, "first")
			const plan = " --reassignment-json-file testdata/plan.json"
			var facts []string
			observe := func(hidden string, commands ...string) {
				for _, args := range commands {
					facts = append(facts, outcome(t, args, hidden)...)
				}
			}
			observe(target, "topics create --topic a --replica-assignment 1:2 --config retention.ms=-1")
			awaitOutput(t, "topics describe --topic a"+target, `"leader": 1`)
			for _, broker := range brokerAddresses(t, zk) { // a tool may ask any of them
				awaitOutput(t, "topics describe --topic a -o json --bootstrap-server "+broker, `"leader": 1`)
			}
			observe(target, "topics list", "topics describe --topic a", "topics describe --topic missing", "topics delete --topic missing",
				"topics create --topic a", "topics create --topic a --if-not-exists", "topics create --topic c --dry-run",
				"topics create --topic c --replication-factor 9", "elect preferred --topic a --partition 0", "elect unclean --topic a --partition 0",
				"reassign generate --broker-list 2,3 --topics-to-move-json-file testdata/topics.json")
			observe("--zookeeper "+zk+" --listener PLAINTEXT://"+freeAddress(t), "run --broker-id 2")
			observe("--admin "+admin, "broker fault --broker 9 --op status", "broker fault --broker 3 --op pause")
			observe(target, "reassign execute"+plan) // stays in progress, because broker 3 is paused
			awaitOutput(t, "topics describe --topic a -o json --zookeeper "+zk, `"adding"`)
			observe("-o json --zookeeper "+zk, "status", "topics describe")
			observe(target, "reassign list", "reassign verify"+plan, "reassign cancel", "topics alter --topic first --partitions 2",
				"topics create --topic a --topic b", "topics delete --topic first")
			checkFacts(t, "tools-"+way, facts)
		})
	}
}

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
	checkFacts(t, "admin-run", adminFacts(t, controller))
	checkFacts(t, "admin-broker", adminFacts(t, brokers))
}
