package zkserver

import (
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
)

func (c *rawClient) digest(user string) {
	c.t.Helper()
	c.must(zkwire.OpAuth, (&zkwire.AuthRequest{Scheme: "digest", Auth: []byte(user)}).Append(nil))
}

// TestL087EnforcedAuthentication: who has not said who it is gets one refusal and
// loses its connection, whatever it asks (as Apache 3.9.5 does).
func TestL087EnforcedAuthentication(t *testing.T) {
	s := serverFor(t, Options{Clock: NewManualClock(), Access: Access{Enforce: []string{"digest"}}})
	for _, op := range []int32{zkwire.OpCreate, zkwire.OpPing, zkwire.OpCloseSession} {
		c := dial(t, s, 10*time.Second)
		if err, _ := c.do(op, createBody("/a", "", 0)); err != zkwire.ErrSessionClosedNeedsSASL {
			t.Errorf("op %d without credentials: %v", op, err)
		}
		c.gone()
	}
	c := dial(t, s, 10*time.Second)
	c.digest("u:p")
	if c.exists("/a") {
		t.Error("a refused request was carried out")
	}
	c.create("/a", "", 0)
}

// TestSkipACL: ACLs are stored but not enforced.
func TestSkipACL(t *testing.T) {
	s := serverFor(t, Options{Clock: NewManualClock(), Access: Access{SkipACL: true}})
	owner, other := dial(t, s, 10*time.Second), dial(t, s, 10*time.Second)
	owner.digest("u:p")
	owner.must(zkwire.OpCreate, (&zkwire.CreateRequest{Path: "/a", ACL: []ACL{entry(PermAll, "auth", "")}}).Append(nil))
	other.must(zkwire.OpGetData, watchBody("/a"))
	owner.set("/a", "x")
	other.set("/a", "y")
	other.heard(seen{EventDataChanged, "/a"})
}
