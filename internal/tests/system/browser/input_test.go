package browser

import (
	"strings"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp/kb"
)

// click waits until an element is enabled and not covered, and clicks it. Both happen in one
// script, since a live page may move the element away from a mouse.
func (p *tab) click(selector string) {
	p.t.Helper()
	p.until(`((e) => {
		if (!e || e.disabled) return false;
		e.scrollIntoView({ block: "nearest", inline: "nearest", behavior: "instant" });
		const box = e.getClientRects()[0];
		if (!box || !e.contains(document.elementFromPoint(box.x + box.width / 2, box.y + box.height / 2))) return false;
		e.click();
		return true;
	})(document.querySelector(%s))`, selector)
}

// press sends keys to whatever has the focus. Unlike chromedp.KeyEvent, and like a keyboard,
// it types nothing if the page prevents that.
func (p *tab) press(keys string) {
	p.t.Helper()
	for _, r := range keys {
		key := kb.Keys[r]
		down := input.DispatchKeyEventParams{Type: "keyDown", Key: key.Key, Code: key.Code, WindowsVirtualKeyCode: key.Windows}
		up := down
		if up.Type = "keyUp"; key.Print {
			down.Text = key.Text
		}
		call(p, input.DispatchKeyEvent, down)
		call(p, input.DispatchKeyEvent, up)
	}
}

// fill types over the text of a field.
func (p *tab) fill(selector, text string) {
	p.t.Helper()
	p.until(`((e) => (e?.focus(), e?.select(), e && e === document.activeElement))(document.querySelector(%s))`, selector)
	p.press(text)
}

// confirm carries out the action that the dialog shows.
func (p *tab) confirm() {
	p.t.Helper()
	p.click("dialog #confirm")
	p.until(`!document.querySelector("dialog").open`)
}

// act uses a button of a broker's box, such as "Kill broker 2".
func (p *tab) act(label string) {
	p.t.Helper()
	p.click(script("[aria-label=%s]", label))
	p.untilText("dialog h1", label[strings.Index(label, "broker"):])
	p.confirm()
}

// startLoad starts a producer from the page of actions, and goes to the cluster's page.
func (p *tab) startLoad(topic string) {
	p.t.Helper()
	p.visit("/actions")
	p.fill(`form[action="/actions/load"] [name=topic]`, topic)
	p.click(`form[action="/actions/load"] button`)
	p.confirm()
	p.untilText(".load", topic)
	p.visit("/")
}
