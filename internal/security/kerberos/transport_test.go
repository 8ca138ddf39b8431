package kerberos

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"testing"
	"time"
)

// serve runs a TCP server on loopback that hands each connection to handle.
func serve(t *testing.T, handle func(net.Conn)) string {
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	t.Cleanup(func() { l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			handle(conn)
			conn.Close()
		}
	}()
	return l.Addr().String()
}

func TestRoutes(t *testing.T) {
	k := kdc{dns: zone{"_kerberos._tcp.SRV.": {"s."}, "_kerberos._udp.SRV.": {"s."}, "_kerberos._udp.UDP.": {"u."}}, failed: map[route]time.Time{{"tcp", "a:88"}: time.Unix(1, 0)},
		conf: config{"realms\nR\nkdc": {"a, tcp/b:750", "https://proxy/KdcProxy", "[::1]"}}}
	for realm, want := range map[string]string{
		"R":   "[{tcp b:750} {tcp [::1]:88} {udp a:88} {udp b:750} {udp [::1]:88} {tcp a:88}]",
		"SRV": "[{tcp s.:88} {udp s.:88}]",
		"UDP": "[{tcp u.:88} {udp u.:88}]",
	} {
		if got, err := k.routes(t.Context(), realm); fmt.Sprint(got) != want {
			t.Errorf("%s: got %v, %v", realm, got, err)
		}
	}
	_, err := k.routes(t.Context(), "NONE")
	wantError(t, err, false, "add kdc = HOST")
	k.dns = zone(nil) // it fails
	_, err = k.routes(t.Context(), "SRV")
	wantError(t, err, true, "DNS says")
	k.conf["libdefaults\ndns_lookup_kdc"] = []string{"false"}
	_, err = k.routes(t.Context(), "SRV")
	wantError(t, err, false, "add kdc = HOST")
}

func TestSilentKDCIsAbandonedAndHoldsUpNoOtherLogin(t *testing.T) {
	asked := make(chan struct{}, 1)
	address := serve(t, func(conn net.Conn) {
		asked <- struct{}{}
		io.Copy(io.Discard, conn)
	})
	keys := keytabOf(broker.name, 18)
	options := withKeytab(keytabFile(t, "alice", 18), "alice")
	options["useTicketCache"], options["ticketCache"] = "true", temp(t, cacheOf(issue(keys, time.Now().Add(time.Hour))))
	c := must(New(options, confFlag(t, address)))
	if err := logIn(t.Context(), c, broker.name, keys); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	result := make(chan error)
	go func() { result <- logIn(ctx, c, "zookeeper/localhost", nil) }()
	<-asked
	if err := logIn(t.Context(), c, broker.name, keys); err != nil {
		t.Error(err)
	}
	waiting, giveUp := context.WithCancel(t.Context())
	giveUp()
	if err := logIn(waiting, c, "other/localhost", nil); !errors.Is(err, context.Canceled) {
		t.Errorf("the login that waits for its turn got %v", err)
	}
	cancel()
	if err := <-result; !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
	ctx, cancel = context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	wantError(t, logIn(ctx, c, "zookeeper/localhost", nil), true, `no KDC of the realm "R.TEST" answers`)
}

func TestAnswerOfAnotherProtocol(t *testing.T) {
	for _, answer := range []string{"", "HTTP/1.1 400", "\x00\x00\x00\x00", "\x00\x00\x00\x09\x7e"} {
		address := serve(t, func(conn net.Conn) { io.WriteString(conn, answer) })
		if data, err := (route{"tcp", address}).exchange(t.Context(), []byte{1}); err == nil {
			t.Errorf("%q gave %q", answer, data)
		}
	}
}
