package throttling

import (
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/rules/quota"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// forEveryone returns meters that give each client id all kinds of quotas.
func forEveryone(o Options, bound float64) *Meters {
	m, table := New(o), &quota.Table{}
	for _, kind := range quota.Kinds() {
		table.Set(kind, quota.Entity{Client: quota.Default()}, bound)
	}
	m.Enforce(table)
	return m
}

func billOf(m *Meters, clientID string) *Bill {
	b := m.Open()
	b.To("", clientID)
	return b
}

func TestNoBillWithoutQuotas(t *testing.T) {
	m := forEveryone(Options{}, 1)
	billOf(m, "c").ChargeProduce(1, true)
	if m.Enforce(&quota.Table{}); m.Open() != nil || len(m.used) > 0 {
		t.Errorf("after the last quota is gone: the bill %v and %d meters", m.Open(), len(m.used))
	}
}

func TestMetersAreBoundedAndExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := forEveryone(Options{}, 1)
		for i := range maxMeters + 100 {
			billOf(m, strconv.Itoa(i)).ChargeProduce(1, false)
		}
		if len(m.used) != maxMeters {
			t.Errorf("%d meters, want %d", len(m.used), maxMeters)
		}
		billOf(m, "debtor").Mutate(1000, true)
		time.Sleep(sweepEvery)
		if admitted := billOf(m, "debtor").Mutate(1, true); admitted || len(m.used) != 1 {
			t.Errorf("%d meters, the debtor is admitted: %v; want only the debt to remain", len(m.used), admitted)
		}
	})
}

func TestWindowsAreSeparate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := billOf(forEveryone(Options{Window: quota.Window{Samples: 3, Seconds: 2}, Mutations: quota.Window{Samples: 5, Seconds: 10}}, 10), "c")
		if got := b.FetchBytes(1 << 20); got != 40 {
			t.Errorf("a fetch may have %d bytes, want 40", got)
		}
		if b.Mutate(520, false); b.Charge(0) != 2*time.Second {
			t.Errorf("a delay of %v, want 2 s", b.Charge(0))
		}
	})
}

func TestReleasesKnowTheirQuotas(t *testing.T) {
	for minor, want := range map[int]bool{6: false, 7: true} {
		b := billOf(forEveryone(Options{Release: kafka.ProtocolVersion{Major: 2, Minor: minor}}, 1), "c")
		if b.Limits(quota.Mutation) != want || !b.Limits(quota.Request) {
			t.Errorf("2.%d limits mutations: %v, request time: %v", minor, b.Limits(quota.Mutation), b.Limits(quota.Request))
		}
	}
}
