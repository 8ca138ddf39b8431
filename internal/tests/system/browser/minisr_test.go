package browser

import "testing"

func TestHealthGoesByTheMinISRInForce(t *testing.T) {
	t.Parallel()
	const refuses, accepts = "1 partition refuses writes with acks=all", "1 partition is under-replicated"
	for _, tc := range []struct{ inForce, stored, before, after string }{{"1", "2", accepts, refuses}, {"2", "1", refuses, accepts}} {
		t.Run(tc.inForce+" to "+tc.stored, func(t *testing.T) {
			t.Parallel()
			dev := startDev(t)
			run(t, program, "topics", "create", "--yes", "--bootstrap-server", dev.brokers, "--topic", "orders", "--replica-assignment", "1:2",
				"--config", "min.insync.replicas="+tc.inForce)
			own := open(t, dev.host, "/")
			own.seesWell(1)
			own.startLoad("orders") // once it has taken a write, the leader has read its settings
			own.sees("records", func(s screen) bool { return s.row("orders-0").Cells[2].End > 0 })
			run(t, program, "zk", "set", "--yes", "--zookeeper", dev.zooKeeper, "/config/topics/orders",
				`{"version":1,"config":{"min.insync.replicas":"`+tc.stored+`"}}`)
			dev.fault("kill", 2)

			own.untilText("#health", tc.before)
			own.untilText("#unnotified", "is still "+tc.inForce+", not "+tc.stored)
			own.screenshot("own")
			separate := open(t, startDashboard(t, "--zookeeper", dev.zooKeeper).host, "/")
			separate.untilText("#health", accepts+"; 1 partition has an unknown min ISR")
			separate.until(`!document.querySelector("li[data-key^=under-min-isr]")`)
			for _, path := range []string{"/", "/topic/orders", "/partition/orders-0"} {
				separate.visit(path)
				separate.untilText("#unnotified", "is unknown; the znodes give "+tc.stored)
			}
			separate.untilText("#facts", "Min ISR unknown")
			separate.screenshot("separate")

			runShown(t, separate.text("#unnotified .command")+" --yes")
			separate.visit("/")
			for _, p := range []*tab{own, separate} {
				p.untilText("#health", tc.after)
				p.until(`!document.getElementById("unnotified")`)
			}
		})
	}
}
