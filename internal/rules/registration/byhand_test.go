package registration

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestByHand(t *testing.T) {
	var (
		persistent = zkpaths.Stat{Czxid: 5, Mzxid: 5}
		created    = zkpaths.Stat{EphemeralOwner: 1, Czxid: 5, Mzxid: 5}
		corrected  = zkpaths.Stat{EphemeralOwner: 1, Czxid: 5, Mzxid: 6, Version: 1}
		setAtOnce  = zkpaths.Stat{EphemeralOwner: 1, Czxid: 5, Mzxid: 5, Version: 1}
		setAgain   = zkpaths.Stat{EphemeralOwner: 1, Czxid: 5, Mzxid: 6, Version: 2}
	)
	for name, c := range map[string]struct {
		stat              zkpaths.Stat
		version           int
		withID, withoutID bool
	}{
		"persistent":                     {persistent, 4, true, true},
		"persistent, version 2":          {persistent, 2, true, true},
		"zkCli, version 1":               {created, 1, false, true},
		"zkCli, or Kafka 0.10.2 to 2.1":  {created, 4, false, true},
		"zkCli, version 5":               {created, 5, false, true},
		"zkCli, corrected":               {corrected, 4, false, true},
		"Kafka 0.9":                      {created, 2, false, false},
		"Kafka 0.10.0":                   {created, 3, false, false},
		"Kafka 2.2":                      {setAtOnce, 4, false, false},
		"Kafka 3.9, with a new listener": {setAgain, 5, false, false},
	} {
		endpoints := []kafka.Endpoint{{Listener: "PLAINTEXT", Host: "h", Port: 1}}
		data := zkpaths.EncodeBroker(zkpaths.Registration{Version: c.version, Broker: kafka.Broker{Endpoints: endpoints}})
		n := zkpaths.Node{Stat: c.stat, Data: data}
		for code, want := range map[zkpaths.Code]bool{zkpaths.OK: c.withID, zkpaths.NoAuth: c.withID, zkpaths.NoNode: c.withoutID} {
			if got := ByHand(n, zkpaths.Node{Code: code}); got != want {
				t.Errorf("%s, reading the id gives %v: ByHand is %t", name, code, got)
			}
		}
		if got := NeedsClusterID(n); got != (c.withID != c.withoutID) {
			t.Errorf("%s: NeedsClusterID is %t", name, got)
		}
	}
}

func TestOnlyBrokersNeedTheClusterID(t *testing.T) {
	ephemeral := zkpaths.Stat{EphemeralOwner: 1}
	for name, n := range map[string]zkpaths.Node{
		"gone":         {Code: zkpaths.NoNode},
		"malformed":    {Stat: ephemeral, Data: []byte("{")},
		"a controller": {Stat: ephemeral, Data: ControllerRegistration(zkpaths.Registration{})},
	} {
		if NeedsClusterID(n) {
			t.Errorf("%s: it needs the id", name)
		}
	}
}

func TestTimestampShowsTheHand(t *testing.T) {
	const now, year = 1_800_000_000_000, 365 * 24 * 3600 * 1000
	var (
		persistent = zkpaths.Stat{Czxid: 5, Mzxid: 5, Mtime: now}
		created    = zkpaths.Stat{EphemeralOwner: 1, Czxid: 5, Mzxid: 5, Mtime: now}
		corrected  = zkpaths.Stat{EphemeralOwner: 1, Czxid: 5, Mzxid: 6, Version: 1, Mtime: now}
		setAtOnce  = zkpaths.Stat{EphemeralOwner: 1, Czxid: 5, Mzxid: 5, Version: 1, Mtime: now}
		setAgain   = zkpaths.Stat{EphemeralOwner: 1, Czxid: 5, Mzxid: 6, Version: 2, Mtime: now}
	)
	for name, c := range map[string]struct {
		stat      zkpaths.Stat
		timestamp int64
		want      bool
	}{
		"persistent":           {persistent, now, true},
		"present":              {created, now, false},
		"ahead":                {created, now + 2*year, false},
		"a year old":           {created, now - year, false},
		"older":                {created, now - year - 1, true},
		"missing":              {created, 0, true},
		"missing, corrected":   {corrected, 0, true},
		"missing, set at once": {setAtOnce, 0, false},
		"missing, set again":   {setAgain, 0, false},
	} {
		for version := 1; version <= 5; version++ {
			endpoints := []kafka.Endpoint{{Listener: "PLAINTEXT", Host: "h", Port: 1}}
			r := zkpaths.Registration{Version: version, Broker: kafka.Broker{Endpoints: endpoints}, Timestamp: c.timestamp}
			plainly := PlainlyByHand(c.stat, r)
			withID := ByHand(zkpaths.Node{Stat: c.stat, Data: zkpaths.EncodeBroker(r)}, zkpaths.Node{Code: zkpaths.OK})
			if plainly != c.want || withID != c.want {
				t.Errorf("%s, version %d: PlainlyByHand is %t, and ByHand beside a cluster id is %t", name, version, plainly, withID)
			}
		}
	}
}
