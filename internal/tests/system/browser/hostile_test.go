package browser

import (
	"net/url"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const (
	hostileImage  = `<img src=x onerror=alert(1)>`
	hostileScript = `</script><script>alert(2)</script>`
	hostileName   = `"'><img src=x onerror=alert(3)>`
)

// staysText waits for hostile text, and checks that it made no element. The tab's watch would note one that ran.
func (p *tab) staysText(selector, text string) {
	p.t.Helper()
	p.untilText(selector, text)
	if n := p.count(`[onerror], img[src=x], script:not([src^="/static/"])`); n > 0 {
		p.t.Errorf("%s has become %d elements", text, n)
	}
}

func TestHostileZnodesStayText(t *testing.T) {
	t.Parallel()
	cluster := treetest.Large(3, 3)
	cluster.Broker(2, hostileImage)
	cluster.Set(zkpaths.TopicConfigPath("t000000"), zkpaths.EncodeConfig(map[string]string{"cleanup.policy": hostileScript}))
	cluster.Set("/consumers", nil)
	z := serveTree(t, cluster)
	p := open(t, startDashboard(t, "--zookeeper", z.address).host, "/")
	p.staysText("#broker-2", hostileImage)
	p.screenshot("rack")
	p.visit("/znodes/brokers/ids/2")
	p.staysText("#payload", "img src=x onerror=alert(1)")
	p.visit("/znodes/config/topics/t000000")
	p.staysText("#payload", "alert(2)")
	p.visit("/topic/t000000")
	p.staysText("#settings", hostileScript)
	p.visit("/topics?filter=" + url.QueryEscape(hostileName))
	p.staysText("#filtered", hostileName)
	p.visit("/partitions?filter=" + url.QueryEscape(hostileName))
	p.until(`document.getElementById("filter").value === %s`, hostileName)
	p.staysText("#no-rows", "No partition")

	p.visit("/topics")
	z.create(zkpaths.TopicPath(hostileName), `{"version":2,"partitions":{"0":[1]}}`)
	p.staysText("#topics", hostileName)
	p.click("#topics a") // it has no leader, so it comes first
	p.staysText("h1", hostileName)
	p.staysText("#findings", hostileName)

	p.visit("/znodes/consumers") // this one arrives by the page's script
	z.create("/consumers/"+hostileName, hostileScript)
	p.staysText("#children", hostileName)
	p.click("#children a")
	p.staysText("h1", hostileName)
	p.staysText("#data", hostileScript)
}

func TestHostileInputStaysTextInDialogAndToast(t *testing.T) {
	t.Parallel()
	p := open(t, startDev(t).host, "/znodes/consumers/"+url.PathEscape(hostileName))
	p.fill("#create textarea", hostileScript)
	p.click("#create button")
	p.staysText("dialog .write", hostileScript)
	p.staysText("dialog h1", hostileName)
	p.confirm()
	p.staysText("#toast", hostileName)
	p.staysText("#data", hostileScript)
}
