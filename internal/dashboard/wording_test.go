package dashboard_test

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestRefusalsAdviseWhatThePageCanDo(t *testing.T) {
	t.Parallel()
	d := startDev(t)
	d.zk.Set(zkpaths.TopicPath("wide"), []byte(`{"version":2,"partitions":{"0":[1,2,3]}}`))
	d.fault("kill", 3)
	await(t, "the end of broker 3", func() bool { return !d.z.Exists(zkpaths.BrokerPath(3)) })
	for action, want := range map[string]string{
		"grow-topic?topic=wide&partitions=2":                                 "needs 3 live brokers, as many as wide-0 has replicas; start a broker",
		"write-znode?path=/brokers/topics/orders":                            "give its version, which is 1", // the controller has added the topic id
		"delete-znode?path=/brokers/ids/1":                                   "--force. The dashboard lacks that flag",
		"delete-znode?path=/brokers":                                         "The dashboard lacks that flag",
		"write-znode?path=/config/topics/wide&data=" + url.QueryEscape("{x"): "The dashboard lacks that flag",
	} {
		d.want(http.StatusUnprocessableEntity, want, "GET /actions/"+action, "")
	}
}

func TestReserveControllerIsExplained(t *testing.T) {
	t.Parallel()
	d := startDev(t)
	if facts := d.page("/").one("#facts").text(); strings.Contains(facts, "not a broker") {
		t.Errorf("with a broker as the controller: %s", facts)
	}
	for id := range kafka.BrokerID(3) {
		d.fault("kill", id+1)
	}
	await(t, "the explanation", func() bool { return strings.Contains(d.page("/").one("#facts").text(), "1000 (not a broker") })
}

func TestRecordsExplainTheEndAndLinkToWhatIsCut(t *testing.T) {
	t.Parallel()
	d := startDev(t, keepingRecords)
	d.produce(d.client(), kgo.StringRecord("short"), kgo.StringRecord(strings.Repeat("x", 1000)))
	d.want(http.StatusOK, "Offset 2 is the end of the log", "GET /partition/orders-0?offset=2", "")
	d.want(http.StatusOK, "No replica has that offset", "GET /partition/orders-0?offset=3", "")
	links := d.page("/partition/orders-0").one("#record-table").all("a")
	links = slices.DeleteFunc(links, func(a *element) bool { return a.text() != "Show more" })
	if len(links) != 1 {
		t.Fatalf("%d records offer more, want 1", len(links))
	}
	if page := d.get(links[0].attrs["href"]); !strings.Contains(page, strings.Repeat("x", 1000)) || strings.Contains(page, "Show more") {
		t.Error("the link does not lead to the whole value")
	}
}
