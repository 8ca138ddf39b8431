package browser

import (
	"testing"

	"github.com/chromedp/chromedp"
)

func TestTimelineIgnoresNoFilter(t *testing.T) {
	t.Parallel()
	_, p := startFailover(t)
	p.visit("/timeline")
	p.untilText("#lines", "orders-0")
	p.fill("#filter", "pay")
	p.until(`((text) => text.includes("pay-0") && !text.includes("orders-0"))(document.getElementById("lines").innerText)`)

	p.visit("/timeline?topic=pay")
	p.watch.excuse("400")
	p.fill("#filter", "orders-0")
	p.untilText("#toast", "orders-0 is not a partition of the topic pay")
	p.screenshot("conflict")
	p.fill("#filter", "0")
	p.until(`location.search.includes("partition=0")`)
	p.untilText("#lines", "pay-0")

	p.watch.excuse("404")
	must(p, chromedp.NavigateResponse(p.origin+"/timeline/99999"))
	p.untilText("#failure", "the number is too high")
}
