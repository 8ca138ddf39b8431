package wire

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/security/sasl"
)

func TestReauthentication(t *testing.T) {
	const lifetime, accepted = 3 * time.Second, "0|||3000"
	afterLogin := func(name string, f func(dialogue)) {
		talk(t, name, withSASL(lifetime), func(d dialogue) {
			d.login(sasl.Plain, alice, accepted)
			f(d)
		})
	}
	afterLogin("L-025 expiry", func(d dialogue) {
		time.Sleep(lifetime - time.Millisecond)
		d.say(metadata(9), "User:alice")
		time.Sleep(time.Millisecond)
		d.say(metadata(9), "closed")
		if n := d.Expired.Load(); n != 1 {
			d.t.Errorf("%d expired sessions", n)
		}
	})
	afterLogin("L-026 late", func(d dialogue) {
		time.Sleep(time.Hour)
		d.login(sasl.Plain, alice, accepted)
		d.say(metadata(9), "User:alice")
	})
	afterLogin("L-028 too often", func(d dialogue) {
		d.login(sasl.Plain, alice, accepted)
		d.say(choose(sasl.Plain), "34 []")
		d.say(metadata(9), "User:alice")
		time.Sleep(time.Second)
		d.login(sasl.Plain, alice, accepted)
	})
	for _, c := range [][4]string{
		{"wrong password", sasl.Plain, alice + "x", wrongPlain},
		{"L-027 other user", sasl.Plain, "\x00bob\x00bob-pw", "Cannot change principals during re-authentication from User.alice: User.bob"},
		{"L-029 other mechanism", sasl.SCRAMSHA256, "n,,n=carol,r=abc",
			"SASL mechanism 'SCRAM-SHA-256' requested by client is not supported for re-authentication of mechanism 'PLAIN'"},
	} {
		afterLogin(c[0], func(d dialogue) {
			d.say(choose(c[1]), "0 "+mechanisms)
			d.refused(prove(c[2]), "58|"+c[3]+"||0")
		})
	}
}

func TestClientsOutliveTheirSession(t *testing.T) {
	dan := &ClientSecurity{SASL: token("dan", "10")}
	keepAsking := func(d dialogue, ask func(context.Context, kmsg.Request) (kmsg.Response, error)) {
		for range 35 {
			contains(d.t, outcome(ask(d.t.Context(), metadata(9))), "as <User:dan>")
			time.Sleep(time.Second)
		}
		if logins, open := d.Successful.Load(), d.server.Connections(); logins < 4 || logins > 6 || open != 2 || d.Expired.Load() > 0 {
			d.t.Errorf("%d logins, %d connections, %d expired", logins, open, d.Expired.Load())
		}
	}
	talk(t, "Conn", withSASL(0), func(d dialogue) { keepAsking(d, must(d.dial(dan)).Request) })
	talk(t, "L-026 franz-go", withSASL(0), func(d dialogue) {
		client := must(kgo.NewClient(kgo.Dialer(d.dialer), kgo.SASL(dan.SASL), kgo.DisableClientMetrics()))
		defer client.Close()
		keepAsking(d, client.SeedBrokers()[0].Request)
	})
	talk(t, "a closed Conn stays closed", withSASL(0), func(d dialogue) {
		d.c = must(d.dial(dan))
		d.c.Close()
		time.Sleep(time.Minute)
		contains(d.t, outcome(d.c.Request(d.t.Context(), metadata(9))), net.ErrClosed.Error())
	})
	talk(t, "Close interrupts a renewal", withSASL(0), func(d dialogue) {
		c := must(d.dial(dan))
		c.options.Dialer = func(ctx context.Context, _, _ string) (net.Conn, error) {
			go c.Close()
			<-ctx.Done()
			return nil, ctx.Err()
		}
		time.Sleep(time.Minute)
		contains(d.t, outcome(c.Request(d.t.Context(), metadata(9))), "renew the SASL session")
	})
}
