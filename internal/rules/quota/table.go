package quota

import (
	"fmt"
	"math"
	"strconv"
)

// Kind is what a client quota limits.
type Kind uint8

// The kinds of quotas. Connections belongs to addresses, the others to users and client ids.
const (
	Produce     Kind = iota // bytes a second
	Fetch                   // bytes a second
	Request                 // percent of one thread's time
	Mutation                // partitions created or deleted a second
	Connections             // new connections a second
	kinds
)

var keys = [kinds]string{"producer_byte_rate", "consumer_byte_rate", "request_percentage", "controller_mutation_rate", "connection_creation_rate"}

// Kinds returns all kinds.
func Kinds() []Kind { return []Kind{Produce, Fetch, Request, Mutation, Connections} }

// String returns the kind's key in Kafka's configurations.
func (k Kind) String() string { return keys[k] }

// Fractional reports whether the kind's bounds need not be whole numbers.
func (k Kind) Fractional() bool { return k == Request || k == Mutation }

// Parse returns the bound that a stored value stands for.
func (k Kind) Parse(value string) (float64, error) {
	if k.Fractional() {
		v, err := strconv.ParseFloat(value, 64)
		if err != nil || math.IsNaN(v) || math.IsInf(v, 0) {
			return 0, fmt.Errorf("%s is %.40q, which is not a number", k, value)
		}
		return v, nil
	}
	n, err := strconv.ParseInt(value, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("%s is %.40q, which is not a whole number", k, value)
	}
	return float64(n), nil
}

// Name is one part of an Entity. The zero value means that the entity lacks the part.
type Name struct {
	text      string
	isDefault bool
}

// Named returns the part for one user, client id or address.
func Named(text string) Name { return Name{text: text} }

// Default returns the part that stands for everyone without a quota of their own.
func Default() Name { return Name{isDefault: true} }

// Entity is whom a quota is set for: a user, a client id, both, or an address.
type Entity struct{ User, Client, Address Name }

// Table holds the bounds of all client quotas. The zero value is empty.
type Table struct{ bounds [kinds]map[Entity]float64 }

// Set adds a quota.
func (t *Table) Set(k Kind, e Entity, bound float64) {
	if t.bounds[k] == nil {
		t.bounds[k] = map[Entity]float64{}
	}
	t.bounds[k][e] = bound
}

// Drop removes all quotas of a kind.
func (t *Table) Drop(k Kind) { t.bounds[k] = nil }

// Len returns the number of quotas.
func (t *Table) Len() (n int) {
	for _, bounds := range t.bounds {
		n += len(bounds)
	}
	return n
}

// Share is the quota that applies to a connection. All connections to a broker with the same
// Kind and Owner use it up together.
type Share struct {
	Kind  Kind
	Owner Entity // never has a Default part: a default is granted to each, not shared by all
	Bound float64
}

// OfClient returns the most specific quota of a kind for a user and a client id.
func (t *Table) OfClient(k Kind, user, clientID string) (Share, bool) {
	bounds := t.bounds[k]
	if len(bounds) == 0 {
		return Share{}, false
	}
	u, c, anyone, none := Named(user), Named(clientID), Default(), Name{}
	for _, level := range [...][2]Name{{u, c}, {u, anyone}, {u, none}, {anyone, c}, {anyone, anyone}, {anyone, none}, {none, c}, {none, anyone}} {
		bound, ok := bounds[Entity{User: level[0], Client: level[1]}]
		if !ok || clientID == "" && level[1] == anyone { // as in Kafka, an empty id is no id, and has no default
			continue
		}
		s := Share{Kind: k, Bound: bound}
		if level[0] != none {
			s.Owner.User = u
		}
		if level[1] != none {
			s.Owner.Client = c
		}
		return s, true
	}
	return Share{}, false
}

// OfAddress returns the quota of new connections from an address.
func (t *Table) OfAddress(address string) (Share, bool) {
	owner := Entity{Address: Named(address)}
	bound, ok := t.bounds[Connections][owner]
	if !ok {
		bound, ok = t.bounds[Connections][Entity{Address: Default()}]
	}
	return Share{Kind: Connections, Owner: owner, Bound: bound}, ok
}
