package dashboard_test

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

const secret = "s3cr3t"

// secretZnodes include damaged ones, which findings and errors like to quote.
var secretZnodes = map[string]string{
	"/config/users/alice":            `{"version":1,"config":{"SCRAM-SHA-256":"salt=s3cr3t,stored_key=s3cr3t,server_key=s3cr3t,iterations=4096"}}`,
	"/config/users/bob":              `{"version":1,"config":{"SCRAM-SHA-512":"salt=s3cr3t`,
	"/config/brokers/1":              `{"version":1,"config":{"listener.name.ssl.ssl.keystore.password":"s3cr3t","log.retention.ms":"424242"}}`,
	"/config/brokers/2":              `{"version":1,"config":{"ssl.key.password":s3cr3t}}`,
	"/config/brokers/<default>":      `{"version":1,"config":{"listener.name.a.plain.sasl.jaas.config":"M required password=\"s3cr3t\";"}}`,
	"/config/brokers/3":              `{"version":1,"config":{"metrics.url":"https://kafka:s3cr3t@metrics.example"}}`,
	"/config/brokers/4":              `{"version":1,"config":{"metrics.reporter.datadog.apikey":"s3cr3t"}}`,
	"/config/brokers/5":              `{"version":1,"config":{"metrics.reporter.datadog.apikey":"s3cr3t","num.io.threads":8}}`,
	"/shop":                          `{"password":"s3cr3t"}`,
	"/config/application/db":         `s3cr3t`,
	"/config/topics/orders":          `{"version":1,"config":{"remote.api.key":["s3cr3t"]}}`,
	"/delegation_token/tokens/first": `{"version":2,"hmac":"s3cr3t"}`,
}

func addSecrets(tree setter) {
	for p, data := range secretZnodes {
		tree.Set(p, []byte(data))
	}
}

// wantNoSecret checks all pages, the JSON interface and more answers.
func (s site) wantNoSecret(more map[string]reply) {
	s.t.Helper()
	await(s.t, "a finding about a damaged configuration", func() bool {
		for _, f := range s.cluster().Findings {
			if strings.Contains(string(f), "/config/") {
				return true
			}
		}
		return false
	})
	for _, answers := range []map[string]reply{s.withAPI(s.crawl()), more} {
		for address, r := range answers {
			if i := strings.Index(r.body, secret); i >= 0 {
				s.t.Errorf("%s has a secret: %s", address, r.body[max(i-150, 0):i+len(secret)])
			}
		}
	}
	for p := range secretZnodes {
		why := fetch[struct{ Hidden string }](s, escapedPath("/api/v1/znodes"+p)).Hidden
		if shown := s.page(escapedPath("/znodes" + p)).one("#hidden").text(); !strings.Contains(why, "because") || shown != why {
			s.t.Errorf("%s: the reason is %q in JSON and %q on the page", p, why, shown)
		}
	}
	if z := fetch[struct{ Hidden string }](s, "/api/v1/znodes/shop"); !strings.Contains(z.Hidden, "21 bytes") || !strings.Contains(z.Hidden, "zk get") {
		s.t.Errorf("the reason for another application's znode is %q", z.Hidden)
	}
	if !strings.Contains(s.page("/znodes/config/brokers/1").one("#data").text(), "424242") {
		s.t.Error("the setting beside a password is hidden too")
	}
}

func TestSecretsOfASnapshot(t *testing.T) {
	b := treetest.New()
	b.Broker(1, "")
	b.Topic("orders", treetest.IDs{1})
	addSecrets(b)
	saved(t, b.Tree, timeline.NewRing()).wantNoSecret(nil)
}

func TestSecretsOfAWatchedCluster(t *testing.T) {
	t.Parallel()
	b := treetest.New()
	b.Broker(1, "")
	b.Topic("orders", treetest.IDs{1})
	zk := zkstore.Options{Servers: []string{treetest.Serve(t, b.Tree)}}
	s := watch(t, zk)
	addSecrets(newWriter(t, zk))
	s.wantNoSecret(nil)
}

func TestSecretsOfDevAndItsActions(t *testing.T) {
	t.Parallel()
	d := startDev(t)
	addSecrets(d.zk)
	for i, entity := range []string{"users/alice", "users/bob", "brokers/1", "brokers/2", "topics/orders"} { // the brokers and the controller read them
		d.zk.Set(fmt.Sprintf("/config/changes/config_change_%010d", i), []byte(`{"version":2,"entity_path":"`+entity+`"}`))
	}
	previews := map[string]reply{}
	queries := []string{"grow-topic?topic=orders&partitions=3", "delete-topic?topic=orders", "move?partition=orders-0&replicas=2,3", "load?topic=orders"}
	for p := range secretZnodes {
		queries = append(queries, "delete-znode?path="+url.QueryEscape(p), "write-znode?data=x&path="+url.QueryEscape(p),
			"write-znode?version=0&path="+url.QueryEscape(p)+"&data="+url.QueryEscape(`{"version":1,"config":{}}`))
	}
	for _, q := range queries {
		previews[q] = d.do("GET /actions/"+q, "")
	}
	d.wantNoSecret(previews)
	if page := d.get("/znodes/shop"); !strings.Contains(page, "/actions/delete-znode") || strings.Contains(page, `id="edit"`) {
		t.Errorf("a hidden znode of the user should offer its deletion, and no editor:\n%s", page)
	}
}
