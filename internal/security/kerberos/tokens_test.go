package kerberos

import (
	"bytes"
	"context"
	"encoding/asn1"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/gssapi"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

// accept verifies token 1 with the library's code for servers.
func accept(token []byte, keys *keytab.Keytab) (req messages.APReq, err error) {
	var frame asn1.RawValue
	if rest, err := asn1.Unmarshal(token, &frame); err != nil || len(rest) > 0 || token[0] != 0x60 {
		return req, fmt.Errorf("bad frame (%v)", err)
	}
	oid := must(asn1.Marshal(asn1.ObjectIdentifier{1, 2, 840, 113554, 1, 2, 2}))
	if err := req.Unmarshal(bytes.TrimPrefix(frame.Bytes, append(oid, 1, 0))); err != nil {
		return req, err
	}
	_, err = req.Verify(keys, time.Hour, types.HostAddress{}, nil)
	return req, err
}

// offerFor makes token 2 with the library, and lets change alter it before the checksum is made.
func offerFor(req messages.APReq, change func(*gssapi.WrapToken)) []byte {
	key := req.Ticket.DecryptedEncPart.Key
	token := gssapi.WrapToken{Flags: 1, SndSeqNum: uint64(req.Authenticator.SeqNumber), Payload: []byte{1, 1, 0, 0},
		EC: uint16(must(crypto.GetEtype(key.KeyType)).GetHMACBitLength() / 8)}
	change(&token)
	if err := token.SetCheckSum(key, 22); err != nil {
		panic(err)
	}
	return must(token.Marshal())
}

func unchanged(*gssapi.WrapToken) {}

// logIn runs a whole exchange with a server that has keys, and checks the name that it sees.
func logIn(ctx context.Context, c *Client, server string, keys *keytab.Keytab) error {
	session, token, err := c.Mechanism(asWritten).Authenticate(ctx, server)
	if err != nil {
		return err
	}
	req, err := accept(token, keys)
	if err != nil {
		return fmt.Errorf("the server refuses the ticket: %w", err)
	}
	done, token, err := session.Challenge(offerFor(req, unchanged))
	if err != nil {
		return err
	}
	var choice gssapi.WrapToken
	if err := choice.Unmarshal(token, false); err != nil {
		return err
	}
	part, auth := req.Ticket.DecryptedEncPart, req.Authenticator
	if ok, _ := choice.Verify(part.Key, 24); !ok || !done || string(choice.Payload) != "\x01\x00\x00\x00" || choice.SndSeqNum != uint64(auth.SeqNumber) {
		return fmt.Errorf("token 3 is %+v", choice)
	}
	if name := part.CName.PrincipalNameString() + "@" + part.CRealm; name != c.Principal() || auth.CRealm != part.CRealm ||
		auth.Cksum.CksumType != 0x8003 || len(auth.Cksum.Checksum) != 24 {
		return fmt.Errorf("logged in as %s with %+v", name, auth)
	}
	return nil
}

// offline returns a client that has a ticket for the broker and no KDC, and the broker's keys.
func offline(t testing.TB, etype int32) (*Client, *keytab.Keytab) {
	keys := keytabOf(broker.name, etype)
	issued := issue(keys, time.Now().Add(time.Hour))
	return must(New(withCache("FILE:"+temp(t, cacheOf(issued))), confFlag(t))), keys
}

func TestTokens(t *testing.T) {
	for _, etype := range []int32{17, 18, 19} {
		c, keys := offline(t, etype)
		if err := logIn(t.Context(), c, broker.name, keys); err != nil {
			t.Errorf("type %d: %v", etype, err)
		}
	}
}

func TestOfferIsVerified(t *testing.T) {
	c, keys := offline(t, 18)
	session, token, _ := c.Mechanism(asWritten).Authenticate(t.Context(), broker.name)
	req := must(accept(token, keys))
	good := offerFor(req, unchanged)
	for _, count := range []int{0, 1, 12, 28} {
		body, cut := good[16:], 16-count%16
		rotated := slices.Concat(good[:7], []byte{byte(count)}, good[8:16], body[cut:], body[:cut])
		if _, _, err := session.Challenge(rotated); err != nil {
			t.Errorf("rotated by %d: %v", count, err)
		}
	}
	bad := [][]byte{
		offerFor(req, func(w *gssapi.WrapToken) { w.SndSeqNum++ }),
		offerFor(req, func(w *gssapi.WrapToken) { w.Flags = 0 }),
		offerFor(req, func(w *gssapi.WrapToken) { w.Payload[0] = 6 }), // it demands a security layer
		append(slices.Clone(good), 0),
	}
	for i := range good {
		flipped := slices.Clone(good)
		flipped[i] ^= 1
		if bad = append(bad, good[:i]); i != 6 { // a rotation by 256 more is the same rotation
			bad = append(bad, flipped)
		}
	}
	for _, offer := range bad {
		done, choice, err := session.Challenge(offer)
		if wantError(t, err, false, "did not prove"); done || choice != nil {
			t.Errorf("%x was answered", offer)
		}
	}
}

func TestNoKeyOrTicketIsPrinted(t *testing.T) {
	c, _ := offline(t, 18)
	mechanism := c.Mechanism(asWritten)
	session, _, _ := mechanism.Authenticate(t.Context(), broker.name)
	issued := c.store().services[broker].ticket
	key := keytabOf("alice", 18).Entries[0].Key.KeyValue
	whole := content(keytabFile(t, "alice", 18))
	_, cutOff := New(withKeytab(temp(t, whole[:len(whole)-1]), "alice"), confFlag(t)) // the library's error has the file
	var printed strings.Builder
	for _, v := range []any{c, *c, mechanism, session, struct{ c, m, s any }{c, mechanism, session}, cutOff} {
		encoded, _ := json.Marshal(v)
		fmt.Fprintf(&printed, "%v %+[1]v %#[1]v %[1]s %[1]x %[1]d %s", v, encoded)
	}
	for _, secret := range [][]byte{key[:6], issued.key.KeyValue[:6], issued.EncPart.Cipher[:6]} {
		for _, form := range []string{string(secret), fmt.Sprintf("%x", secret), strings.Trim(fmt.Sprint(secret), "[]"),
			fmt.Sprintf("%#x, %#x, %#x", secret[0], secret[1], secret[2]), base64.StdEncoding.EncodeToString(secret)} {
			if strings.Contains(printed.String(), form) {
				t.Errorf("%q is printed", form)
			}
		}
	}
}

func TestDoubtedTicketServesUntilThereIsAnother(t *testing.T) {
	c, keys := offline(t, 18)
	advance := freeze(c)
	if _, _, err := c.Mechanism(asWritten).Authenticate(t.Context(), broker.name); err != nil {
		t.Fatal(err)
	}
	advance(2 * doubtAfter)
	if err := logIn(t.Context(), c, broker.name, keys); err != nil {
		t.Error(err)
	}
	advance(time.Hour)
	wantError(t, logIn(t.Context(), c, broker.name, keys), false, "have expired")
}

func TestDoubtedTicketServesWhileAnotherRequestHangs(t *testing.T) {
	c, keys := offline(t, 18)
	advance := freeze(c)
	if _, _, err := c.Mechanism(asWritten).Authenticate(t.Context(), broker.name); err != nil {
		t.Fatal(err)
	}
	advance(2 * doubtAfter)
	c.store().turn <- struct{}{}
	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	if err := logIn(ctx, c, broker.name, keys); err != nil {
		t.Error(err)
	}
}
