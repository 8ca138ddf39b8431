package kerberos

import (
	"crypto/hmac"
	"encoding/binary"
	"slices"
	"time"

	"github.com/jcmturner/gokrb5/v8/asn1tools"
	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana/chksumtype"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

const (
	// The DER form of Kerberos's OID, and the ID of a token with an AP-REQ (RFC 4121 §4.1).
	initialPrefix = "\x06\x09\x2a\x86\x48\x86\xf7\x12\x01\x02\x02" + "\x01\x00"

	wrapHeaderSize  = 16
	fromServer      = 1 // the flag of a wrap token
	noSecurityLayer = 1 // the bit of an offer or a choice (RFC 4752 §3.3)
)

// apRequest presents a ticket. It also returns the authenticator's sequence number.
func apRequest(who principal, t *ticket, checksum types.Checksum, now time.Time) (request []byte, sequence uint64, err error) {
	ok := parsed(func() error {
		auth, err := types.NewAuthenticator(who.realm, who.encoded())
		if err != nil {
			return err
		}
		auth.Cksum, auth.CTime, auth.Cusec = checksum, now.UTC(), now.Nanosecond()/1000
		auth.SeqNumber = max(auth.SeqNumber, 1) // zero would be left out
		sequence = uint64(auth.SeqNumber)
		req, err := messages.NewAPReq(t.Ticket, t.key, auth)
		if err == nil {
			request, err = req.Marshal()
		}
		return err
	})
	if !ok {
		return nil, 0, unusable(t)
	}
	return request, sequence, nil
}

func unusable(t *ticket) error {
	return refused("give the account AES keys, and log in again", "the ticket for %q has an unusable session key (type %d)", t.server(), t.key.KeyType)
}

// initialToken returns token 1. It does not ask for mutual authentication, since the server's
// offer proves as much.
func initialToken(who principal, t *ticket, now time.Time) (token []byte, sequence uint64, err error) {
	// No channel bindings, and the flags for confidentiality and integrity.
	checksum := types.Checksum{CksumType: chksumtype.GSSAPI, Checksum: []byte{0: 16, 20: 0x30, 23: 0}}
	request, sequence, err := apRequest(who, t, checksum, now)
	if err != nil {
		return nil, 0, err
	}
	return asn1tools.AddASNAppTag(append([]byte(initialPrefix), request...), 0), sequence, nil
}

// answerOffer verifies token 2 and returns token 3.
func answerOffer(token []byte, key types.EncryptionKey, sequence uint64) (choice []byte, ok bool) {
	if len(token) <= wrapHeaderSize+4 {
		return nil, false
	}
	body := token[wrapHeaderSize:]
	rotation := int(binary.BigEndian.Uint16(token[6:])) % len(body)
	straight := slices.Concat(token[:6], []byte{0, 0}, token[8:wrapHeaderSize], body[rotation:], body[:rotation])
	offer := straight[wrapHeaderSize:][:4]
	// Making the token again checks its flags, its sequence number and its checksum at once.
	if !hmac.Equal(straight, wrap(offer, key, fromServer, keyusage.GSSAPI_ACCEPTOR_SEAL, sequence)) || offer[0]&noSecurityLayer == 0 {
		return nil, false
	}
	return wrap([]byte{noSecurityLayer, 0, 0, 0}, key, 0, keyusage.GSSAPI_INITIATOR_SEAL, sequence), true
}

// wrap returns a wrap token without encryption (RFC 4121), or nil if the key is unusable.
func wrap(payload []byte, key types.EncryptionKey, flags byte, usage uint32, sequence uint64) []byte {
	header := binary.BigEndian.AppendUint64([]byte{5, 4, flags, 0xff, 0, 0, 0, 0}, sequence)
	sum := checksum(key, slices.Concat(payload, header), usage).Checksum
	if sum == nil {
		return nil
	}
	header[5] = byte(len(sum))
	return slices.Concat(header, payload, sum)
}

// checksum returns the keyed checksum of data, or zero if the key is unusable.
func checksum(key types.EncryptionKey, data []byte, usage uint32) types.Checksum {
	cipher, err := crypto.GetEtype(key.KeyType)
	if err != nil {
		return types.Checksum{}
	}
	sum, err := cipher.GetChecksumHash(key.KeyValue, data, usage)
	if err != nil {
		return types.Checksum{}
	}
	return types.Checksum{CksumType: cipher.GetHashID(), Checksum: sum}
}
