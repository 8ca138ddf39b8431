package browser

import (
	"strings"
	"testing"
)

func TestMoveByZnodeAndByItsCommand(t *testing.T) {
	t.Parallel()
	const move = `{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[2,3]}]}`
	for _, by := range []string{"page", "command"} {
		t.Run(by, func(t *testing.T) {
			t.Parallel()
			dev := startDev(t)
			dev.createTopic("orders", "1:2")
			p := newTab(t, dev.host)
			p.startLoad("orders")
			p.sees("records", func(s screen) bool { return s.row("orders-0").Cells[2].End > 0 })
			dev.fault("pause", 3) // holds the move in its middle

			editor := open(t, dev.host, "/znodes/admin")
			editor.click(`a[href$="/reassign_partitions"]`)
			editor.fill("#create textarea", move)
			editor.click("#create button")
			editor.untilText("dialog .write", "/admin/reassign_partitions")
			editor.screenshot("preview")
			if by == "page" {
				editor.confirm()
			} else {
				runShown(t, editor.text("dialog .command"))
			}

			p.seesRoles("orders-0", "leader+removing isr out+adding")
			p.screenshot("moving")
			editor.untilText("#data", "orders")
			dev.fault("resume", 3)
			p.seesRoles("orders-0", "- leader isr")
			p.seesWell(1)
			editor.until(`document.getElementById("create")`) // the controller has deleted the znode
		})
	}
}

// runShown gives a shell a command line of the page.
func runShown(t *testing.T, command string) {
	t.Helper()
	if !strings.HasPrefix(command, "zkcontroller ") {
		t.Fatalf("the page shows the command %q", command)
	}
	run(t, "sh", "-c", `zkcontroller() { "$0" "$@"; }; `+command, program)
}

func TestReassignmentToAMistypedID(t *testing.T) {
	t.Parallel()
	dev := startDev(t)
	dev.createTopic("orders", "1:2")
	p := open(t, dev.host, "/")
	dev.write("/admin/reassign_partitions", `{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[9,2]}]}`)
	p.untilText("#health", "9 is not registered")
	p.untilText("#facts", "3 brokers")
	p.untilText("#broker-9", "not registered")
	p.untilText("#map .cell.down", "not registered")
	if eval[bool](p, `((e) => e.scrollWidth > e.clientWidth)(document.querySelector("#broker-9 h3"))`) {
		t.Error("the id is cut off")
	}
	if eval[bool](p, `((e) => e.scrollWidth > e.clientWidth)(document.getElementById("map"))`) {
		t.Error("the map is cut off")
	}
	p.resize(1200, 1500) // the screenshot then has the map
}
