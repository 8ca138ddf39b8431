package isrreport

import (
	"encoding/binary"
	"encoding/json"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// Offsets is what a leader knew of a partition's logs at one moment.
type Offsets struct {
	Replicas      []Replica `json:"replicas"` // the leader comes first
	HighWatermark int64     `json:"high_watermark"`
	WaitingWrites int64     `json:"waiting_writes,omitempty"` // with acks=all, for the high watermark
	MaxLagMs      int64     `json:"max_lag_ms,omitempty"`     // replica.lag.time.max.ms, if a replica has a LagMs
	// MinISR is min.insync.replicas, if the high watermark stands still because the ISR is smaller, as from Kafka 3.7.
	MinISR int64 `json:"min_isr,omitempty"`

	// What a confirmed change did right after that moment.
	RaisedTo       int64 `json:"raised_to,omitempty"`       // the new high watermark, or 0 if it stayed
	ReleasedWrites int64 `json:"released_writes,omitempty"` // those of WaitingWrites that it has passed
}

// Replica is one log, as its leader knew it.
type Replica struct {
	Broker       kafka.BrokerID `json:"broker"`
	LogEndOffset int64          `json:"log_end_offset"` // -1 until a follower has fetched from this leader
	// LagMs is how long ago a follower last caught up. Only those that a shrink removes have it.
	LagMs int64 `json:"lag_ms,omitempty"`
}

// PackedOffsets is Offsets as varints, or "" if none were recorded. Its JSON is that of Offsets.
//
// A follower can leave tens of thousands of ISRs at once, and the timeline keeps each change in memory. Plain
// Offsets would make those a quarter larger.
type PackedOffsets string

// numbers returns the fields besides Replicas, in their packed order.
func (o *Offsets) numbers() [6]*int64 {
	return [...]*int64{&o.HighWatermark, &o.WaitingWrites, &o.MaxLagMs, &o.MinISR, &o.RaisedTo, &o.ReleasedWrites}
}

// Pack returns o in its compact form.
func (o *Offsets) Pack() PackedOffsets {
	packed := make([]byte, 0, 64)
	for _, n := range o.numbers() {
		packed = binary.AppendVarint(packed, *n)
	}
	for _, r := range o.Replicas {
		for _, n := range [...]int64{int64(r.Broker), r.LogEndOffset, r.LagMs} {
			packed = binary.AppendVarint(packed, n)
		}
	}
	return PackedOffsets(packed)
}

// Unpack returns the offsets, or nil if none were recorded.
func (p PackedOffsets) Unpack() *Offsets {
	if p == "" {
		return nil
	}
	rest := []byte(p)
	next := func() int64 {
		n, size := binary.Varint(rest)
		rest = rest[size:]
		return n
	}
	o := &Offsets{}
	for _, n := range o.numbers() {
		*n = next()
	}
	for len(rest) > 0 {
		o.Replicas = append(o.Replicas, Replica{Broker: kafka.BrokerID(next()), LogEndOffset: next(), LagMs: next()})
	}
	return o
}

// MarshalJSON implements json.Marshaler.
func (p PackedOffsets) MarshalJSON() ([]byte, error) { return json.Marshal(p.Unpack()) }

// UnmarshalJSON implements json.Unmarshaler. Offsets without a replica count as not recorded.
func (p *PackedOffsets) UnmarshalJSON(data []byte) error {
	var o Offsets
	if err := json.Unmarshal(data, &o); err != nil {
		return err
	}
	*p = ""
	if len(o.Replicas) > 0 {
		*p = o.Pack()
	}
	return nil
}
