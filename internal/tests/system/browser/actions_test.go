package browser

import (
	"testing"

	"github.com/chromedp/chromedp/kb"
)

func TestFaultsShareOneMenuOfBrokers(t *testing.T) {
	t.Parallel()
	p := open(t, startDev(t).host, "/actions")
	p.untilText("button#pause", "Live")
	p.until(`document.querySelectorAll("select[name=broker]").length === 1`)
	p.screenshot("desktop")
	eval[string](p, `document.querySelector("select[name=broker]").value = "2"`)
	p.click("#action-crash button")
	p.untilText("dialog h1", "Crash broker 2")
	p.untilText("dialog .command", "fault crash 2")
	p.press(kb.Escape)
	p.fill("[name=delay_ms]", "1500")
	p.press(kb.Enter)
	p.untilText("dialog .command", "fault slow 2 --delay 1.5s")
	p.press(kb.Escape)
	for _, width := range []int64{1440, 1000, 390} {
		p.resize(width, 1500)
		p.fits()
		p.until(`[...document.querySelectorAll(".field small")].every((help) => help.offsetWidth > 280)`)
	}
	p.scheme("dark")
	p.screenshot("phone")
}
