package browser

import "testing"

func TestStuckReassignmentIsOnThePagesOfItsPartitionAndTopic(t *testing.T) {
	t.Parallel()
	dev := startDev(t)
	dev.createTopic("orders", "1:2")
	p := open(t, startDashboard(t, "--zookeeper", dev.zooKeeper).host, "/")
	p.seesWell(1)
	dev.write("/admin/reassign_partitions", `{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[9,2]}]}`)
	for _, path := range []string{"/topic/orders", "/partition/orders-0"} {
		p.visit(path)
		const finding = `#findings li[data-key^="stuck-reassignment"]`
		p.untilText(finding+" .found", "the reassignment of orders-0 waits for broker 9")
		p.untilText(finding+" .remedy", "If broker 9 can be started")
		p.untilText("#health.warning", "orders")
		p.click(finding + " summary")
		p.untilText(finding+" .command", "reassign cancel")
	}
}
