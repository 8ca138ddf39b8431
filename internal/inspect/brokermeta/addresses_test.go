package brokermeta

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/base/testhook"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestWhichClosedAddressesAreSuspect(t *testing.T) {
	refused := errors.New("refused")
	here, there := Dial{Listener: "IN", Local: true}, Dial{Listener: "IN"}
	openHere, openThere := Dial{Listener: "OUT", Local: true}, Dial{Listener: "OUT"}
	closed := func(host string, err error) Dial { return Dial{Listener: "OUT", Address: host + ":9092", Err: err} }
	for _, tc := range []struct {
		name          string
		first, second []Dial
		suspects      string
		gaps          int
	}{
		{"all open", []Dial{there, openThere}, []Dial{there, openThere}, "[]", 0},
		{"one refused", []Dial{there, openThere}, []Dial{there, closed("k2", refused)}, "[2]", 0},
		{"one dropped", []Dial{there, openThere}, []Dial{there, closed("k2", context.DeadlineExceeded)}, "[2]", 0},
		{"closed on all", []Dial{there, closed("k1", refused)}, []Dial{there, closed("k2", refused)}, "[]", 1},
		{"on a laptop", []Dial{here, openHere}, []Dial{here, closed("localhost", refused)}, "[2]", 0},
		{"in the first container of Compose", []Dial{here, openHere}, []Dial{there, closed("localhost", refused)}, "[]", 1},
		{"on the first host, inside its firewall", []Dial{here, openHere}, []Dial{there, closed("k2", context.DeadlineExceeded)}, "[]", 1},
		{"on the first host, and a wrong port", []Dial{here, openHere}, []Dial{there, closed("k2", refused)}, "[2]", 0},
	} {
		c := &Cluster{Brokers: []Broker{{ID: 1, Dials: tc.first}, {ID: 2, Dials: tc.second}}}
		suspects := fmt.Sprint(slicesx.Map(c.SuspectAddresses(), func(a ClosedAddress) kafka.BrokerID { return a.Broker }))
		if gaps := c.addressGaps(); suspects != tc.suspects || len(gaps) != tc.gaps {
			t.Errorf("%s: suspects %s and gaps %v, want %s and %d", tc.name, suspects, gaps, tc.suspects, tc.gaps)
		}
	}
}

func TestAFirewallCostsOneTimeoutInAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		defer testhook.Redirect(func(ctx context.Context, _, address string) (net.Conn, error) {
			if _, port, _ := net.SplitHostPort(address); port == "2" {
				<-ctx.Done()
				return nil, ctx.Err()
			}
			conn, peer := net.Pipe()
			return conn, peer.Close()
		})()
		listeners := func(host string) []kafka.Endpoint { // the client has no TLS, so it only dials
			return at(kafka.Endpoint{Listener: "IN", Host: host, Port: 1, Protocol: kafka.SSL}, kafka.Endpoint{Listener: "OUT", Host: host, Port: 2, Protocol: kafka.SSL})
		}
		zk := registered(t, listeners("k1"), listeners("k2"), listeners("k3"))
		client, began := &Client{Probe: true, Timeout: time.Minute}, time.Now()
		for check := range 3 {
			if gaps := client.Ask(t.Context(), zk, Addresses).Gaps(Addresses); len(gaps) != 1 {
				t.Errorf("check %d has the gaps %v, want one", check, gaps)
			}
		}
		if took := time.Since(began); took != client.Timeout/2 {
			t.Errorf("three checks took %v of virtual time", took)
		}
	})
}

func TestWhenACertificateIsExpiring(t *testing.T) {
	const day = 24 * time.Hour
	now := time.Unix(1e9, 0)
	for _, tc := range []struct {
		life, left time.Duration
		want       int
	}{{3650 * day, 31 * day, 0}, {365 * day, 29 * day, 1}, {90 * day, 29 * day, 0}, {day, 8 * time.Hour, 0}, {day, time.Minute, 1}} {
		cert := &x509.Certificate{NotBefore: now.Add(tc.left - tc.life), NotAfter: now.Add(tc.left)}
		if got := (&Cluster{Brokers: []Broker{{Chain: []*x509.Certificate{cert, {NotAfter: now.Add(365 * day)}}}, {}}}).Expiring(now); len(got) != tc.want {
			t.Errorf("%v of %v left: got %v, want %d", tc.left, tc.life, got, tc.want)
		}
	}
}

func TestEachCertificateOfAChainIsJudged(t *testing.T) {
	const day = 24 * time.Hour
	now := time.Unix(1e9, 0)
	cert := func(life, left time.Duration) *x509.Certificate {
		return &x509.Certificate{NotBefore: now.Add(left - life), NotAfter: now.Add(left)}
	}
	fresh, ending, shortLived := cert(365*day, 300*day), cert(365*day, 10*day), cert(day, 8*time.Hour)
	for name, tc := range map[string]struct {
		chain []*x509.Certificate
		want  string // the advice for each
	}{
		"the root behind a short-lived certificate": {[]*x509.Certificate{shortLived, ending}, "^FIRST .* from the new authority[^|]*$"},
		"an intermediate authority":                 {[]*x509.Certificate{fresh, ending, fresh}, "^put a renewed chain[^|]*$"},
		"the root and the certificate":              {[]*x509.Certificate{ending, ending}, `^FIRST .*\|put a renewed certificate`},
		"a self-signed certificate":                 {[]*x509.Certificate{ending}, "^FIRST .* the renewed certificate[^|]*$"},
		"a short-lived root":                        {[]*x509.Certificate{shortLived, shortLived}, "^$"},
	} {
		got := strings.Join(slicesx.Map((&Cluster{Brokers: []Broker{{Chain: tc.chain}}}).Expiring(now), Expiry.Advice), "|")
		if !regexp.MustCompile(tc.want).MatchString(got) {
			t.Errorf("%s: got %q, want %s", name, got, tc.want)
		}
	}
}
