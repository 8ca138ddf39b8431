package kerberos

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/messages"

	"github.com/zkcontroller/zkcontroller/internal/security/sasl"
)

const (
	loginLimit  = 20 * time.Second // for all that one connection needs
	answerLimit = 3 * time.Second  // for one KDC over TCP, or a look-up
	udpLimit    = time.Second
	maxAnswer   = 1 << 20
)

// route is one way to a KDC.
type route struct{ network, address string }

// routes lists the ways to a realm's KDCs: TCP before UDP, and last those that failed last.
func (k *kdc) routes(ctx context.Context, realm string) ([]route, error) {
	var addresses []string
	for _, line := range k.conf.all("realms", realm, "kdc") {
		for _, address := range strings.Fields(strings.ReplaceAll(line, ",", " ")) {
			address = strings.TrimPrefix(strings.TrimPrefix(address, "tcp/"), "udp/")
			if strings.Contains(address, "://") {
				continue // a proxy
			}
			if _, _, err := net.SplitHostPort(address); err != nil {
				address = net.JoinHostPort(strings.Trim(address, "[]"), "88")
			}
			addresses = append(addresses, address)
		}
	}
	if len(addresses) == 0 && k.conf.enabled("dns_lookup_kdc") {
		var err *net.DNSError
		if addresses, err = k.lookUp(ctx, realm); err != nil && len(addresses) == 0 {
			return nil, silent(ctx, realm, "krb5.conf names none, and DNS says: "+err.Err)
		}
	}
	if len(addresses) == 0 {
		return nil, refused("add kdc = HOST to that realm in krb5.conf (HTTPS proxies are not supported)", "no KDC of the realm %q is known", realm)
	}
	var routes []route
	for _, network := range []string{"tcp", "udp"} {
		for _, address := range addresses {
			routes = append(routes, route{network, address})
		}
	}
	slices.SortStableFunc(routes, func(a, b route) int { return k.failed[a].Compare(k.failed[b]) })
	return routes, nil
}

// lookUp returns the KDCs of a realm's SRV records. Many sites publish only those for UDP, which
// Java asks for first. The error is that of a look-up that got no answer.
func (k *kdc) lookUp(ctx context.Context, realm string) (addresses []string, failure *net.DNSError) {
	protocols := [...]string{"tcp", "udp"}
	var records [len(protocols)][]*net.SRV
	var errs [len(protocols)]error
	var wg sync.WaitGroup
	for i, protocol := range protocols {
		wg.Go(func() { _, records[i], errs[i] = k.dns.LookupSRV(ctx, "kerberos", protocol, realm+".") })
	}
	wg.Wait()
	for i := range protocols {
		if e, ok := errors.AsType[*net.DNSError](errs[i]); ok && !e.IsNotFound {
			failure = e
		}
		for _, r := range records[i] {
			if address := net.JoinHostPort(r.Target, strconv.Itoa(int(r.Port))); !slices.Contains(addresses, address) {
				addresses = append(addresses, address)
			}
		}
	}
	return addresses, failure
}

// send returns the reply or the refusal of the first KDC of a realm that answers.
func (k *kdc) send(ctx context.Context, realm string, req interface{ Marshal() ([]byte, error) }) ([]byte, *messages.KRBError, error) {
	if err := k.silence[realm].at(k.now()); err != nil {
		return nil, nil, err
	}
	request, err := req.Marshal()
	if err != nil {
		return nil, nil, unencodable()
	}
	routes, err := k.routes(ctx, realm)
	if err != nil {
		return nil, nil, err
	}
	var tried []string
	for _, r := range routes {
		if ctx.Err() != nil {
			break
		}
		data, err := r.exchange(ctx, request)
		var refusal messages.KRBError
		switch {
		case err != nil:
		case data[0] == 0x6b || data[0] == 0x6d: // the tags of AS-REP and TGS-REP
			return data, nil, nil
		case !parsed(func() error { return refusal.Unmarshal(data) }):
		case refusal.ErrorCode != errorcode.KRB_ERR_RESPONSE_TOO_BIG && refusal.ErrorCode != errorcode.KDC_ERR_SVC_UNAVAILABLE:
			return nil, &refusal, nil
		}
		k.failed[r] = k.now()
		tried = append(tried, r.address)
	}
	slices.Sort(tried)
	err = silent(ctx, realm, fmt.Sprintf("tried %q", slices.Compact(tried)))
	if ctx.Err() == nil {
		k.silence[realm] = failure{err, k.now().Add(retryPause)}
	}
	return nil, nil, err
}

// silent returns the error for KDCs that do not answer, unless the caller has lost interest.
func silent(ctx context.Context, realm, detail string) error {
	if errors.Is(ctx.Err(), context.Canceled) {
		return ctx.Err()
	}
	return &sasl.LoginError{Cause: fmt.Sprintf("no KDC of the realm %q answers (%s)", realm, detail),
		Remedy: "check that one runs and can be reached, and the kdc lines of krb5.conf", Unreachable: true}
}

// exchange sends one message and returns the answer, which is not empty.
func (r route) exchange(ctx context.Context, request []byte) ([]byte, error) {
	limit := answerLimit
	if r.network == "udp" {
		limit = udpLimit
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(ctx, r.network, r.address)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if r.network == "tcp" {
		request = append(binary.BigEndian.AppendUint32(nil, uint32(len(request))), request...)
	}
	if _, err := conn.Write(request); err != nil {
		return nil, err
	}
	size, least := uint32(1<<16), 1
	if r.network == "tcp" {
		if err := binary.Read(conn, binary.BigEndian, &size); err != nil || size == 0 || size > maxAnswer {
			return nil, errors.New("no Kerberos message")
		}
		least = int(size)
	}
	data := make([]byte, size)
	n, err := io.ReadAtLeast(conn, data, least)
	return data[:n], err
}
