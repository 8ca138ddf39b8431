package throttling

import (
	"cmp"
	"hash/maphash"
	"net"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/rules/quota"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Options configures Meters.
type Options struct {
	// Release is the Kafka release to act like. The zero value means the latest.
	Release   kafka.ProtocolVersion
	Window    quota.Window // quota.window.*
	Mutations quota.Window // controller.quota.window.*
}

const (
	// maxMeters bounds the memory, about 30 MB, that clients with ever new ids can take.
	maxMeters = 1 << 16
	// sweepEvery is how often the meters of silent clients are dropped.
	sweepEvery = time.Minute
)

// Meters holds the quotas in force on one node and what each client has used. It is safe for
// concurrent use.
type Meters struct {
	o     Options
	table atomic.Pointer[quota.Table] // nil while there is no quota
	seed  maphash.Seed

	mu    sync.Mutex
	used  map[meterKey]*meter
	swept time.Time
}

// meterKey has a hash in place of the names, which a client can make 32 KiB long.
type meterKey struct {
	kind  quota.Kind
	owner uint64
}

// meter is what one owner has used of one quota. Mutations use the bucket, all others the rate.
type meter struct {
	rate   quota.Rate
	bucket quota.Bucket
}

// New returns Meters without quotas.
func New(o Options) *Meters { return &Meters{o: o, seed: maphash.MakeSeed()} }

// before reports whether the emulated release is older than major.minor.
func (m *Meters) before(major, minor int) bool {
	return m.o.Release != kafka.ProtocolVersion{} && m.o.Release.Less(kafka.ProtocolVersion{Major: major, Minor: minor})
}

// Enforce replaces the quotas with those of t that the release knows, and takes ownership of t.
// What clients have used still counts.
func (m *Meters) Enforce(t *quota.Table) {
	for kind, unknown := range map[quota.Kind]bool{quota.Request: m.before(0, 1100), quota.Mutation: m.before(2, 7), quota.Connections: m.before(2, 8)} {
		if unknown {
			t.Drop(kind)
		}
	}
	if t.Len() > 0 {
		m.table.Store(t)
		return
	}
	m.table.Store(nil)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.used = nil
}

func (m *Meters) inForce() *quota.Table {
	if m == nil {
		return nil
	}
	return m.table.Load()
}

// Open begins the Bill of a request that has just been read. It returns nil while no quota is set.
func (m *Meters) Open() *Bill {
	t := m.inForce()
	if t == nil {
		return nil
	}
	return &Bill{meters: m, table: t, working: time.Now()}
}

// Connect counts a new connection. If its address has made too many, it returns how long to hold
// the connection before closing it; such a connection does not count.
func (m *Meters) Connect(remote net.Addr) (hold time.Duration) {
	t := m.inForce()
	if t == nil {
		return 0
	}
	share, ok := t.OfAddress(addressOf(remote))
	if !ok {
		return 0
	}
	m.use(share, func(u *meter, now time.Time) {
		u.rate.Record(m.o.Window, now, 1)
		if hold = min(u.rate.Delay(m.o.Window, now, share.Bound), m.o.Window.Period()); hold > 0 {
			u.rate.Record(m.o.Window, now, -1)
		}
	})
	return hold
}

// addressOf returns a client's IP address. One without, as in memory, is 127.0.0.1.
func addressOf(remote net.Addr) string {
	at, err := netip.ParseAddrPort(remote.String())
	if err != nil {
		return "127.0.0.1"
	}
	return at.Addr().Unmap().WithZone("").String()
}

// userOf returns the name by which quotas know a wire.Request's principal.
func userOf(principal string) string {
	_, name, _ := strings.Cut(principal, ":")
	return cmp.Or(name, "ANONYMOUS")
}

// use calls f with a share's meter. It reads the clock under the lock, so that no meter sees time go back.
func (m *Meters) use(s quota.Share, f func(u *meter, now time.Time)) {
	key := meterKey{s.Kind, maphash.Comparable(m.seed, s.Owner)}
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	if now.Sub(m.swept) >= sweepEvery {
		m.sweep(now)
	}
	u := m.used[key]
	if u == nil {
		m.makeRoom()
		u = &meter{}
		m.used[key] = u
	}
	f(u, now)
}

func (m *Meters) sweep(now time.Time) {
	m.swept = now
	for key, u := range m.used {
		if u.rate.Idle(m.o.Window, now) && u.bucket.Idle(now) {
			delete(m.used, key)
		}
	}
}

// makeRoom drops an arbitrary meter if there are too many. Its owner then starts afresh.
func (m *Meters) makeRoom() {
	if m.used == nil {
		m.used = map[meterKey]*meter{}
	}
	if len(m.used) < maxMeters {
		return
	}
	for key := range m.used {
		delete(m.used, key)
		return
	}
}
