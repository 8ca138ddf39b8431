package defaults

import (
	"slices"
	"testing"
)

type loss struct {
	Topic       string
	FirstOffset int `json:"first_offset"`
	LastOffset  int `json:"last_offset"`
	Acks        int
}

// librdkafka writes six records, each as soon as the one before is acknowledged. The leader dies at the fourth.
func TestKillAtProduce(t *testing.T) {
	d := startDriver(t, "confluent")
	written := []string{"a", "b", "c", "hit", "d", "e"}
	for _, c := range []struct {
		setting string
		kept    []string
		losses  []loss
	}{
		{"acks=1", []string{"a", "b", "c", "d", "e"}, []loss{{Topic: "orders", FirstOffset: 3, LastOffset: 3, Acks: 1}}},
		{"enable.idempotence=true", written, nil},
	} {
		for _, role := range []string{"broker", "controller"} {
			t.Run(c.setting+","+role, func(t *testing.T) {
				t.Parallel()
				repeat(t, 3, func(t *testing.T) {
					f := startFixture(t, "--topic", "orders:1:3")
					leader := f.chooseLeader("orders", role == "controller")
					f.post("faults", object{"op": "kill-at-request", "api": "Produce", "skip": 3})
					check(t, d.producer(f, c.setting).do(append([]string{"write", "orders"}, written...)...))

					var lost struct{ Losses []loss }
					f.get("lost-records", &lost)
					if !slices.Equal(lost.Losses, c.losses) {
						t.Errorf("the list is %+v, want %+v", lost.Losses, c.losses)
					}
					if kept := f.values("orders"); !slices.Equal(kept, c.kept) {
						t.Errorf("the topic has %q, want %q", kept, c.kept)
					}
					if down := f.cluster().down(); !slices.Equal(down, []int{leader}) {
						t.Errorf("brokers %v are down, want only the leader, %d", down, leader)
					}
				})
			})
		}
	}
}

type cluster struct {
	Controller int
	Brokers    []struct {
		ID int
		Up bool
	}
}

func (f *fixture) cluster() (c cluster) {
	f.t.Helper()
	f.get("cluster", &c)
	return c
}

func (c cluster) down() (ids []int) {
	for _, b := range c.Brokers {
		if !b.Up {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

// chooseLeader lets the controller or another broker lead partition 0, with all replicas in sync.
func (f *fixture) chooseLeader(topic string, controller bool) int {
	f.t.Helper()
	leader := f.cluster().Controller
	if !controller {
		leader = leader%3 + 1
	}
	f.post("faults", object{"op": "move-leader", "broker": leader, "partitions": []string{topic + "-0"}})
	f.get("partitions/"+topic+"/0?isr=1,2,3", new(object))
	return leader
}
