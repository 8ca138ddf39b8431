package dashboard_test

import (
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

const (
	markup       = `<img src=x onerror=alert(1)>`
	hostileName  = `"'>` + markup + `?a=1#%2e&amp;` // it also tries to leave attributes and addresses
	hostileValue = `</script></textarea></pre><script>alert(1)</script>`
)

// setter is a tree that is being built, or a running ZooKeeper.
type setter interface{ Set(string, []byte) }

func addHostileZnodes(tree setter) {
	tree.Set("/"+hostileName, []byte(hostileValue))
	tree.Set(zkpaths.Consumers+"/"+hostileName, []byte(hostileValue)) // only Kafka's payloads are shown
	tree.Set(zkpaths.TopicConfigPath("orders"), zkpaths.EncodeConfig(map[string]string{"min.insync.replicas": hostileValue, markup: hostileValue}))
	tree.Set(zkpaths.TopicConfigPath(hostileName), zkpaths.EncodeConfig(map[string]string{markup: hostileValue}))
	tree.Set(zkpaths.TopicPath(hostileName), []byte(`{"version":2,"partitions":{"0":[1]}}`))
}

// addHostileBrokers is only for clusters without a controller, which would dial them.
func addHostileBrokers(tree setter) {
	for id, host := range map[kafka.BrokerID]string{1: "localhost", 2: "host" + markup} { // the second is damaged, and errors quote it
		broker := kafka.Broker{ID: id, Rack: markup, HasRack: true, Endpoints: []kafka.Endpoint{{Listener: "PLAINTEXT", Host: host, Port: 9092}}}
		tree.Set(zkpaths.BrokerPath(id), zkpaths.EncodeBroker(zkpaths.Registration{Broker: broker, JMXPort: -1}))
	}
	tree.Set(zkpaths.PartitionStatePath(kafka.TopicPartition{Topic: hostileName}),
		zkpaths.EncodePartitionState(kafka.Leadership{LeaderAndISR: kafka.LeaderAndISR{Leader: 1, ISR: []kafka.BrokerID{1}}}))
}

func wantOnlyText(t testing.TB, address string, r reply) {
	t.Helper()
	if strings.Contains(r.body, markup) && r.header.Get("Content-Type") != "text/plain; charset=utf-8" || strings.Contains(r.body, "<script>") {
		t.Errorf("%s has the markup as it was written", address)
	}
	switch kind := r.header.Get("Content-Type"); {
	case r.header.Get("X-Content-Type-Options") != "nosniff":
		t.Errorf("%s lets a browser guess its type", address)
	case strings.HasPrefix(kind, "text/html"):
		wantInert(t, address, parse(t, r.body))
	case kind == "application/json" && !json.Valid([]byte(r.body)):
		t.Errorf("%s is not JSON: %s", address, r.body)
	}
}

// wantHostileText visits everything, and checks that the hostile text is shown, and only as text.
func (s site) wantHostileText(more map[string]string) {
	s.t.Helper()
	all := s.withAPI(s.crawl())
	quoted := url.QueryEscape(hostileName + hostileValue)
	for _, p := range []string{"/?filter=", "/partitions?topic=", "/partitions?after=", "/timeline?topic=", "/timeline?partition=", "/timeline?until=",
		"/topics?filter=", "/topic/", "/topic/orders?filter=", "/dense.png?topic=", "/partition/", "/timeline/", "/znodes/", "/znodes/?after=", "/dense/", "/actions/", "/actions/create-topic?topic=", "/actions/kill?broker=2&",
		"/static/", "/api/v1/partitions/", "/api/v1/znodes/", "/api/v1/events?after="} {
		all[p+quoted] = s.do("GET "+p+quoted, "")
	}
	all["a missing page"] = s.want(http.StatusNotFound, "alert(1)", "GET /none"+quoted, "", "Accept: text/html")
	for address, r := range all {
		wantOnlyText(s.t, address, r)
	}
	more["/partitions"], more["/znodes/"], more["/znodes/brokers/topics"] = hostileName+"-0", hostileName, hostileName
	more[escapedPath("/znodes/consumers/"+hostileName)], more[escapedPath("/partition/"+hostileName+"-0")] = hostileValue, hostileName+"-0"
	more["/znodes/config/topics/orders"], more["/topics"], more[escapedPath("/topic/"+hostileName)] = "alert(1)", hostileName, hostileValue
	for address, text := range more {
		if !strings.Contains(s.page(address).text(), text) {
			s.t.Errorf("%s does not show %s", address, text)
		}
	}
	if got := fetch[struct{ Data string }](s, escapedPath("/api/v1/znodes/consumers/"+hostileName)).Data; got != hostileValue {
		s.t.Errorf("the JSON of the znode has %q", got)
	}
}

func TestTextOfASnapshot(t *testing.T) {
	b := treetest.New()
	addHostileZnodes(b)
	addHostileBrokers(b)
	s := saved(t, b.Tree, timeline.NewRing())
	s.wantHostileText(map[string]string{"/": "rack " + markup, "/znodes/brokers/ids/2": "onerror=alert(1)"})
	if got := s.cluster().Brokers[0]; got.Rack != markup {
		t.Errorf("broker 1 is %+v", got)
	}
}

func TestTextOfALargeCluster(t *testing.T) {
	b := treetest.Large(9, 60)
	addHostileZnodes(b)
	addHostileBrokers(b)
	b.State(hostileName, 0, kafka.NoLeader, 10)
	s := saved(t, b.Tree, timeline.NewRing())
	wantOnlyText(t, "/", s.do("GET /", ""))
	home := s.page("/")
	for id, text := range map[string]string{"#findings": home.one("#findings").text(), "#dense": home.one("#dense").text(), "#broker-1": home.one("#broker-1").text()} {
		if !strings.Contains(text, markup) {
			t.Errorf("%s has %q", id, text)
		}
	}
	s.want(http.StatusOK, "PNG", "GET "+home.one("#dense").one("img").attrs["src"], "")
}

func TestTextOfAWatchedCluster(t *testing.T) {
	zk := zkstore.Options{Servers: []string{treetest.Serve(t, treetest.New().Tree)}}
	s, w := watch(t, zk), newWriter(t, zk)
	addHostileZnodes(w)
	addHostileBrokers(w)
	s.awaitMap(hostileName + "-0 1 [1]")
	s.wantHostileText(map[string]string{"/": "rack " + markup, "/znodes/brokers/ids/2": "onerror=alert(1)", "/timeline": hostileName})
}

func TestTextOfDev(t *testing.T) {
	d := startDev(t)
	addHostileZnodes(d.zk)
	await(t, "the topic", func() bool { return d.cluster().Partitions == 3 })
	d.wantHostileText(map[string]string{})

	form := url.Values{"token": {d.token()}, "path": {"/new" + hostileName}, "data": {hostileValue}}
	for _, confirm := range []string{"", "&confirm=yes"} {
		r := d.want(http.StatusOK, "alert(1)", "POST /actions/write-znode", form.Encode()+confirm, "Origin: "+d.url)
		wantOnlyText(t, "the action", r)
	}
	if got := d.z.Data("/new" + hostileName); got != hostileValue {
		t.Errorf("the action wrote %q", got)
	}
}

func TestControlCharactersAreEscaped(t *testing.T) {
	const name, shown = "x\u202eabc", `x\u202eabc`
	d := startDev(t)
	d.zk.Set(zkpaths.DeleteTopicPath(name), nil)
	d.zk.Set("/consumers/"+name, []byte("a\x1b[2J\a\n"+name))
	await(t, "the refusal", func() bool { return strings.Contains(d.get("/"), "refused: ") })
	for _, address := range []string{"/", "/timeline"} {
		if got := d.page(address).text(); !strings.Contains(got, "deletion of "+shown+" refused") || strings.Contains(got, name) {
			t.Errorf("%s does not escape the name", address)
		}
	}
	tooltips := ""
	for _, e := range d.awaitStep("refused").all("*") {
		tooltips += e.attrs["title"] + e.attrs["aria-label"] + "\n"
	}
	if !strings.Contains(tooltips, shown) || strings.Contains(tooltips, name) {
		t.Errorf("the tooltips do not escape the name: %q", tooltips)
	}
	page := d.get(escapedPath("/znodes/consumers/" + name))
	if !strings.Contains(page, `>a\x1b[2J\a`) {
		t.Error("the data is not escaped")
	}
	// A form must send back what it was given.
	if !strings.Contains(page, "a\x1b[2J\a\n"+name+"</textarea>") || !strings.Contains(page, `value="/consumers/`+name+`"`) {
		t.Error("the form has changed the data or the path")
	}
}
