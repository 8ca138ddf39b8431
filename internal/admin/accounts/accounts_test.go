package accounts

import (
	"context"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

type (
	upsertion = kmsg.AlterUserSCRAMCredentialsRequestUpsertion
	deletion  = kmsg.AlterUserSCRAMCredentialsRequestDeletion
	quotaOp   = kmsg.AlterClientQuotasRequestEntryOp
)

// rig is Accounts on an empty ZooKeeper.
type rig struct {
	*Accounts
	t *testing.T
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func newRig(t *testing.T) rig {
	server := must(zkserver.New(zkserver.Options{}))
	t.Cleanup(func() { server.Close() })
	s := must(zkstore.Dial(t.Context(), zkstore.Options{Servers: []string{"zookeeper:2181"}, SessionTimeout: 30 * time.Second, Dialer: server.Dial}, func(zkpaths.Notice) {}))
	t.Cleanup(func() { _ = s.Close(context.Background()) })
	return rig{New(s), t}
}

func (r rig) want(got any, want string) {
	r.t.Helper()
	if fmt.Sprint(got) != want {
		r.t.Errorf("got %v, want %s", got, want)
	}
}

func (r rig) stored(entity string) map[string]string { return must(r.read(r.t.Context(), entity))[0] }
func (r rig) below(parent string) []string           { return must(r.children(r.t.Context(), parent))[0] }

// quota changes an entity such as "user=a client-id"; a type alone is the default.
func (r rig) quota(entity string, op quotaOp, validateOnly bool) int16 {
	e := kmsg.AlterClientQuotasRequestEntry{Ops: []quotaOp{op}}
	for _, part := range strings.Fields(entity) {
		kind, name, named := strings.Cut(part, "=")
		e.Entity = append(e.Entity, kmsg.AlterClientQuotasRequestEntryEntity{Type: kind})
		if named {
			e.Entity[len(e.Entity)-1].Name = &name
		}
	}
	req := &kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{e}, ValidateOnly: validateOnly}
	return must(r.AlterQuotas(r.t.Context(), req)).(*kmsg.AlterClientQuotasResponse).Entries[0].ErrorCode
}

// rates returns the code and the values found by a filter; the name * matches any.
func (r rig) rates(filter string, strict bool) string {
	req := &kmsg.DescribeClientQuotasRequest{Strict: strict}
	for _, part := range strings.Fields(filter) {
		kind, name, named := strings.Cut(part, "=")
		c := kmsg.DescribeClientQuotasRequestComponent{EntityType: kind, MatchType: matchDefault}
		if name == "*" {
			c.MatchType = matchAny
		} else if named {
			c.MatchType, c.Match = matchExact, &name
		}
		req.Components = append(req.Components, c)
	}
	resp := must(r.DescribeQuotas(r.t.Context(), req)).(*kmsg.DescribeClientQuotasResponse)
	var values []float64
	for _, e := range resp.Entries {
		for _, v := range e.Values {
			values = append(values, v.Value)
		}
	}
	slices.Sort(values)
	return fmt.Sprint(resp.ErrorCode, values)
}

func (r rig) scram(remove []deletion, set ...upsertion) (codes []int16) {
	resp := must(r.AlterSCRAM(r.t.Context(), &kmsg.AlterUserSCRAMCredentialsRequest{Deletions: remove, Upsertions: set}))
	for _, row := range resp.(*kmsg.AlterUserSCRAMCredentialsResponse).Results {
		codes = append(codes, row.ErrorCode)
	}
	return codes
}

// described returns name:code:number of credentials for each user.
func (r rig) described(names ...string) (rows []string) {
	req := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()
	for _, n := range names {
		req.Users = append(req.Users, kmsg.DescribeUserSCRAMCredentialsRequestUser{Name: n})
	}
	for _, row := range must(r.DescribeSCRAM(r.t.Context(), req)).(*kmsg.DescribeUserSCRAMCredentialsResponse).Results {
		rows = append(rows, fmt.Sprintf("%s:%d:%d", row.User, row.ErrorCode, len(row.CredentialInfos)))
	}
	return rows
}

func rate(v float64) quotaOp { return quotaOp{Key: "producer_byte_rate", Value: v} }

func password(name string, mechanism int8, iterations int32) upsertion {
	return upsertion{Name: name, Mechanism: mechanism, Iterations: iterations, Salt: []byte("salt"), SaltedPassword: []byte("salted")}
}

func TestQuotaZnodes(t *testing.T) {
	r := newRig(t)
	r.want(r.quota("user=a/b client-id", rate(7), false), "0")
	r.want(r.quota("client-id=c", quotaOp{Key: "request_percentage", Value: 5}, false), "0")
	r.want(r.quota("client-id=c", rate(9), true), "0")
	r.want(r.stored("users/a%2Fb/clients/<default>"), "map[producer_byte_rate:7]")
	r.want(r.stored("clients/c"), "map[request_percentage:5.0]")
	r.want(r.quota("user=a/b client-id", quotaOp{Key: "producer_byte_rate", Remove: true}, false), "0")
	r.want(r.below("users"), "[]")
	r.want(len(r.below("changes")), "3")
}

func TestQuotaRefusals(t *testing.T) {
	r := newRig(t)
	for entity, op := range map[string]quotaOp{
		"": rate(1), "user=": rate(1), "planet=mars": rate(1), "ip=127.0.0.1 user=a": rate(1), "ip=127.0.0.1": rate(1), "user=a": rate(0.5),
		"user=b": {Key: "SCRAM-SHA-256", Value: 1}, "user=c": {Key: "request_percentage", Value: math.Inf(1)}, "user=d": rate(math.NaN()),
		"ip": {Key: "connection_creation_rate", Value: 1 << 40},
	} {
		if code := r.quota(entity, op, false); code != 42 {
			t.Errorf("%q %+v: code %d", entity, op, code)
		}
	}
	r.want(r.below("changes"), "[]")
}

func TestQuotaFilters(t *testing.T) {
	r := newRig(t)
	for i, entity := range []string{"user=a", "user", "user=a client-id=c", "client-id=c"} {
		r.quota(entity, rate(float64(i+1)), false)
	}
	r.quota("ip=127.0.0.1", quotaOp{Key: "connection_creation_rate", Value: 5}, false)
	for filter, want := range map[string]string{
		"": "0 [1 2 3 4 5], strict 0 []", "user=a": "0 [1 3], strict 0 [1]", "user": "0 [2], strict 0 [2]", "user=*": "0 [1 2 3], strict 0 [1 2]",
		"client-id=c": "0 [3 4], strict 0 [4]", "user=* client-id=*": "0 [3], strict 0 [3]", "ip=*": "0 [5], strict 0 [5]", "user=": "0 [], strict 0 []",
		"user user": "42 [], strict 42 []", "ip user": "42 [], strict 42 []", "planet": "35 [], strict 35 []",
	} {
		r.want(filter+": "+r.rates(filter, false)+", strict "+r.rates(filter, true), filter+": "+want)
	}
}

// The password, salt and iterations are those of the example in RFC 7677.
func TestStoredCredential(t *testing.T) {
	r, u := newRig(t), password("user", 1, 4096)
	u.Salt = must(base64.StdEncoding.DecodeString("W22ZaJ0SNY7soEsUEjb6gQ=="))
	u.SaltedPassword = must(pbkdf2.Key(sha256.New, "pencil", u.Salt, 4096, sha256.Size))
	r.want(r.scram(nil, u), "[0]")
	r.want(r.stored("users/user")["SCRAM-SHA-256"], "salt=W22ZaJ0SNY7soEsUEjb6gQ==,stored_key=WG5d8oPm3OtcPnkdi4Uo7BkeZkBFzpcXkuLmtbsT4qY=,"+
		"server_key=wfPLwcE6nTWhTAmQ7tl2KeoiWGPlZqQxSrmfPwDl2dU=,iterations=4096")
}

func TestSCRAMUsers(t *testing.T) {
	r := newRig(t)
	r.want(r.scram(nil, password("a", 1, 4096), password("a", 2, 16384), password("", 1, 4096), password("few", 1, 4095), password("many", 1, 16385),
		password("odd", 3, 4096), password("twice", 1, 4096), password("twice", 1, 4096)), "[0 93 93 93 33 92]")
	r.want(r.scram([]deletion{{Name: "b", Mechanism: 2}}, password("b", 1, 4096)), "[91]")
	r.quota("user=q", rate(1), false)
	r.want(r.described(), "[a:0:2]")
	r.want(r.described("", "..", "a", "b", "b", "q"), "[:91:0 ..:91:0 a:0:2 b:92:0 q:91:0]")
	r.want(r.scram([]deletion{{Name: "a", Mechanism: 1}, {Name: "a", Mechanism: 2}}), "[0]")
	r.want(r.below("users"), "[q]")
}

// raced lets another client act before the first write.
type raced struct {
	adminzk.ReadWriter
	other func()
}

func (s *raced) Write(ctx context.Context, fence int32, w []zkpaths.Write) ([]zkpaths.Outcome, error) {
	s.other()
	s.other = func() {}
	return s.ReadWriter.Write(ctx, fence, w)
}

// A user's password and quotas share a znode: creating, setting or deleting it for
// a quota keeps a password that was written since it was read.
func TestConcurrentChangesOfOneUser(t *testing.T) {
	for _, c := range []struct {
		exists bool
		op     quotaOp
		want   string
	}{{false, rate(2), "0 [2]"}, {true, rate(2), "0 [2]"}, {true, quotaOp{Key: "producer_byte_rate", Remove: true}, "0 []"}} {
		r := newRig(t)
		if c.exists {
			r.quota("user=a", rate(1), false)
		}
		slow := rig{New(&raced{r.store, func() { r.scram(nil, password("a", 1, 4096)) }}), t}
		r.want(slow.quota("user=a", c.op, false), "0")
		r.want(r.rates("user=a", true), c.want)
		r.want(r.described(), "[a:0:1]")
	}
}

func TestQuotaRemovalKeepsPasswords(t *testing.T) {
	r := newRig(t)
	r.want(r.scram(nil, password("a", 1, 4096)), "[0]")
	r.want(r.quota("user=a", quotaOp{Key: "SCRAM-SHA-256", Remove: true}, false), "42")
	r.want(r.quota("user=a", quotaOp{Key: "unknown", Remove: true}, false), "0")
	r.want(r.described("a"), "[a:0:1]")
}
