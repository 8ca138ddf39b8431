package kraft

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tools/rehearsal"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// The KRaft controller elects the leaders that rehearse predicts, down to the last broker in sync.
func TestRehearsalsComeTrueInDualWrite(t *testing.T) {
	m := newMigratingCluster(t)
	m.must(m.c.Migrate(m.ctx))
	for id := kafka.BrokerID(1); id <= 3; id++ {
		var r rehearsal.Report
		m.await("the brokers agree with ZooKeeper's copy", func() bool {
			r = rehearsal.Report{}
			out, _ := exec.Command(binary, "rehearse", "kill", fmt.Sprint(id), "-o=json", "--zookeeper", m.c.ZooKeeper.Connect(), "--probe").Output() // the report has the verdict
			return json.Unmarshal(out, &r) == nil && len(r.Moves) == 3
		})
		m.expect(*r.Accepted == (id < 3) && (id > 1 || len(r.NotChecked) == 0), "broker %d: %s; not checked: %v", id, r.Says, r.NotChecked) // a killed broker does not answer
		m.must(m.c.Kill(m.ctx, id))
		for n := range int32(3) {
			want := r.Moves[kafka.TopicPartition{Topic: "pay", Partition: n}.String()]
			m.await("the predicted leader and ISR", func() bool {
				p, _ := m.c.Partition("pay", n)
				return p.Leader == want.LeaderAfter && len(p.ISR) == len(want.ISRAfter) && len(kafka.Without(p.ISR, want.ISRAfter)) == 0
			})
		}
	}
}
