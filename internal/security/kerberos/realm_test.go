package kerberos

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/kdctest"
)

func TestKDCKeytab(t *testing.T) {
	r := kdctest.Start(t, "R.TEST")
	r.Add("kafka/localhost")
	kt := r.Add("alice")
	for _, options := range []map[string]string{{"useKeyTab": "true", "keyTab": kt, "principal": "alice"}, {"useTicketCache": "true", "ticketCache": r.Kinit("alice", kt)}} {
		c, err := New(options, r.JavaFlag())
		if err != nil {
			t.Fatal(err)
		}
		if _, token, err := c.Mechanism(c.BrokerName("kafka")).Authenticate(t.Context(), "localhost:9092"); err != nil || token[0] != 0x60 {
			t.Fatal(err)
		}
	}
}
