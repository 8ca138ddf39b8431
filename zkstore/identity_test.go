package zkstore_test

import (
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

func digest(credentials ...string) (auth []zkstore.Auth) {
	for _, c := range credentials {
		auth = append(auth, zkstore.Auth{Scheme: "digest", Data: []byte(c)})
	}
	return auth
}

func TestCheckIdentity(t *testing.T) {
	servers := []string{shared.Get(t).Addr()}
	admin, _, err := zk.Connect(servers, time.Minute, zk.WithLogInfo(false),
		zk.WithDialer(func(network, addr string, _ time.Duration) (net.Conn, error) { // the library allows one second
			return net.DialTimeout(network, addr, patience)
		}))
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()
	world := zk.WorldACL(zk.PermAll)
	kafka := append(zk.DigestACL(zk.PermAll, "kafka", "secret"), zk.WorldACL(zk.PermRead)...)
	local := append([]zk.ACL{{Perms: zk.PermAll, Scheme: "ip", ID: "127.0.0.1"}}, kafka...)
	for _, tc := range []struct {
		name        string
		ids, broker []zk.ACL
		auth        []zkstore.Auth
		want        string
	}{
		{"open", world, world, digest("zkc:secret"), ""},
		{"same user", kafka, kafka, digest("kafka:secret"), ""},
		{"other user", kafka, kafka, digest("zkc:secret"), "/brokers/ids belongs to digest:kafka, but this process is digest:zkc and may not write"},
		{"other password", kafka, kafka, digest("kafka:secret2"), "has another password"},
		{"no user", kafka, kafka, nil, "is not authenticated"},
		{"let in by address", local, kafka, nil, ""},
		{"would lock brokers out", local, kafka, digest("zkc:secret"), "that the brokers may not write"},
		{"open parent", world, kafka, digest("zkc:secret"), "/brokers/ids/1 belongs to digest:kafka"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			opt := zkstore.Options{Servers: servers, Chroot: chroot(t)}
			mustApply(t, open(t, opt, nil), zkpaths.Unfenced, create("/brokers", ""), create("/brokers/ids", ""), create("/brokers/ids/1", ""))
			for path, acl := range map[string][]zk.ACL{"/brokers/ids": tc.ids, "/brokers/ids/1": tc.broker} {
				if _, err := admin.SetACL(opt.Chroot+path, acl, -1); err != nil {
					t.Fatal(err)
				}
			}
			opt.Auth, opt.SecureACL = tc.auth, tc.auth != nil
			s := open(t, opt, nil)
			before := read(t, s, get("/brokers/ids"), get("/brokers/ids/1"))
			err := s.CheckIdentity(t.Context())
			if (err == nil) != (tc.want == "") || err != nil && (!errors.Is(err, zkstore.ErrOtherIdentity) ||
				!strings.Contains(err.Error(), tc.want) || strings.Contains(err.Error(), "secret")) {
				t.Errorf("%v, want %q", err, tc.want)
			}
			diff(t, "znodes", before, read(t, s, get("/brokers/ids"), get("/brokers/ids/1")))
		})
	}
}
