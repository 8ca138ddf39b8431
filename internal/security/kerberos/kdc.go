package kerberos

import (
	"context"
	"crypto/rand"
	"encoding/asn1"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana"
	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/iana/flags"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/iana/msgtype"
	"github.com/jcmturner/gokrb5/v8/iana/patype"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
)

// kdc asks the KDCs for the tickets of one client (RFC 4120 §3.1, §3.3), one request at a time.
// Its methods return the code of a KDC's refusal beside the error.
type kdc struct {
	who     principal
	conf    config
	dns     resolver
	now     func() time.Time
	failed  map[route]time.Time // when a route last failed
	silence map[string]failure  // by realm
}

func (k *kdc) request(kind int, server principal, etypes []int32) messages.KDCReqFields {
	var nonce [4]byte
	rand.Read(nonce[:])
	return messages.KDCReqFields{PVNO: iana.PVNO, MsgType: kind, ReqBody: messages.KDCReqBody{
		KDCOptions: types.NewKrbFlags(), Realm: server.realm, SName: server.asService(), EType: etypes,
		Till: k.now().UTC().Add(24 * time.Hour), Nonce: int(binary.BigEndian.Uint32(nonce[:]) >> 1),
	}}
}

// authenticate gets a ticket-granting ticket. It does not try again if the key is refused.
func (k *kdc) authenticate(ctx context.Context, keys keyList) (*ticket, int32, error) {
	server := granting(k.who.realm, k.who.realm)
	etypes := slicesx.Map(keys, func(key types.EncryptionKey) int32 { return key.KeyType })
	req := messages.ASReq{KDCReqFields: k.request(msgtype.KRB_AS_REQ, server, etypes)}
	req.ReqBody.CName = k.who.encoded()
	data, refusal, err := k.send(ctx, server.realm, &req)
	if refusal != nil && refusal.ErrorCode == errorcode.KDC_ERR_PREAUTH_REQUIRED {
		proof, ok := k.timestamp(refusal.EData, keys)
		if !ok {
			return k.explain(&messages.KRBError{ErrorCode: errorcode.KDC_ERR_ETYPE_NOSUPP}, k.who)
		}
		req.PAData = types.PADataSequence{{PADataType: patype.PA_ENC_TIMESTAMP, PADataValue: proof}}
		data, refusal, err = k.send(ctx, server.realm, &req)
	}
	if err != nil {
		return nil, 0, err
	}
	if refusal != nil {
		return k.explain(refusal, k.who)
	}
	var rep messages.ASRep
	if !parsed(func() error { return rep.Unmarshal(data) }) {
		return nil, 0, unverified(server)
	}
	key, ok := keys.ofType(rep.EncPart.EType)
	if !ok {
		return k.explain(&messages.KRBError{ErrorCode: errorcode.KDC_ERR_ETYPE_NOSUPP}, k.who)
	}
	t := open(rep.KDCRepFields, req.ReqBody, key, keyusage.AS_REP_ENCPART)
	if t == nil { // without pre-authentication, this is how a stale key shows
		return nil, errorcode.KRB_AP_ERR_BAD_INTEGRITY, unverified(server)
	}
	return t, 0, nil
}

// timestamp encrypts the time with the first of our keys whose type the KDC's hints name.
func (k *kdc) timestamp(hints []byte, keys keyList) (proof []byte, ok bool) {
	ok = parsed(func() error {
		var methods types.PADataSequence
		if err := methods.Unmarshal(hints); err != nil {
			return err
		}
		for _, method := range methods {
			if method.PADataType != patype.PA_ETYPE_INFO2 {
				continue
			}
			entries, _ := method.GetETypeInfo2()
			for _, key := range keys {
				if slices.ContainsFunc(entries, func(entry types.ETypeInfo2Entry) bool { return entry.EType == key.KeyType }) {
					now := k.now().UTC()
					plain, _ := asn1.Marshal(types.PAEncTSEnc{PATimestamp: now, PAUSec: now.Nanosecond() / 1000})
					sealed, err := crypto.GetEncryptedData(plain, key, keyusage.AS_REQ_PA_ENC_TIMESTAMP, 0)
					if err == nil {
						proof, err = sealed.Marshal()
					}
					return err
				}
			}
		}
		return nil
	})
	return proof, ok && proof != nil
}

// grant exchanges a ticket-granting ticket for a ticket for server, or for a realm closer to it.
func (k *kdc) grant(ctx context.Context, login *ticket, server principal) (*ticket, int32, error) {
	req := messages.TGSReq{KDCReqFields: k.request(msgtype.KRB_TGS_REQ, server, k.conf.sessionTypes())}
	types.SetFlag(&req.ReqBody.KDCOptions, flags.Canonicalize) // allows referrals
	body, err := req.ReqBody.Marshal()
	if err != nil {
		return nil, 0, unencodable()
	}
	proof, _, err := apRequest(k.who, login, checksum(login.key, body, keyusage.TGS_REQ_PA_TGS_REQ_AP_REQ_AUTHENTICATOR_CHKSUM), k.now())
	if err != nil {
		return nil, 0, err
	}
	req.PAData = types.PADataSequence{{PADataType: patype.PA_TGS_REQ, PADataValue: proof}}
	data, refusal, err := k.send(ctx, server.realm, &req)
	if err != nil {
		return nil, 0, err
	}
	if refusal != nil {
		return k.explain(refusal, server)
	}
	var rep messages.TGSRep
	if parsed(func() error { return rep.Unmarshal(data) }) {
		if t := open(rep.KDCRepFields, req.ReqBody, login.key, keyusage.TGS_REP_ENCPART_SESSION_KEY); t != nil {
			return t, 0, nil
		}
	}
	return nil, 0, unverified(server)
}

// open returns the ticket of a reply, or nil unless the reply is made with key and for req.
func open(rep messages.KDCRepFields, req messages.KDCReqBody, key types.EncryptionKey, usage uint32) *ticket {
	var part messages.EncKDCRepPart
	ok := parsed(func() error {
		plain, err := crypto.DecryptEncPart(rep.EncPart, key, usage)
		if err != nil {
			return err
		}
		return part.Unmarshal(plain)
	})
	// The request of a login is not protected, so its server may have been changed on the way.
	if !ok || part.Nonce != req.Nonce || !strings.EqualFold(part.SRealm, req.Realm) || !part.SName.Equal(rep.Ticket.SName) ||
		usage == keyusage.AS_REP_ENCPART && !strings.EqualFold(part.SName.PrincipalNameString(), req.SName.PrincipalNameString()) {
		return nil
	}
	return &ticket{rep.Ticket, part.Key, part.EndTime}
}

func unverified(server principal) error {
	return refused("check the kdc lines of krb5.conf", "the KDC's answer for %q cannot be verified", server)
}

func unencodable() error {
	return refused("check the names of the principals", "the request to the KDC cannot be encoded")
}

// explain turns a KDC's refusal of a request about subject into the results of that request.
func (k *kdc) explain(e *messages.KRBError, subject principal) (*ticket, int32, error) {
	cause := fmt.Sprintf("the KDC refused the request for %q with %s, saying %.100q", subject, errorcode.Lookup(e.ErrorCode), e.EText)
	remedy := "see the KDC's log"
	skew := k.now().Sub(e.STime).Abs().Round(time.Second)
	switch code := e.ErrorCode; {
	case code == errorcode.KRB_AP_ERR_SKEW, skew > 5*time.Minute &&
		(code == errorcode.KDC_ERR_NEVER_VALID || code == errorcode.KRB_AP_ERR_TKT_NYV || code == errorcode.KRB_AP_ERR_TKT_EXPIRED):
		cause, remedy = fmt.Sprintf("the clocks of this host and the KDC differ by %v", skew), "synchronize them, for example with NTP"
	case code == errorcode.KDC_ERR_C_PRINCIPAL_UNKNOWN:
		cause, remedy = fmt.Sprintf("the KDC does not know the principal %q", k.who), "correct principal in the JAAS entry, or create the account"
	case code == errorcode.KDC_ERR_S_PRINCIPAL_UNKNOWN && strings.HasPrefix(subject.name, "krbtgt/"):
		cause = fmt.Sprintf("the KDC does not know %q, so it has no trust with the server's realm", subject)
		remedy = "correct [domain_realm] or default_realm in krb5.conf, or set up the trust"
	case code == errorcode.KDC_ERR_S_PRINCIPAL_UNKNOWN:
		cause = fmt.Sprintf("the KDC does not know the service principal %q", subject)
		remedy = "use the host name in the server's keytab, and check the service name (sasl.kerberos.service.name, or zookeeper.sasl.client.username in KAFKA_OPTS)"
	case code == errorcode.KDC_ERR_ETYPE_NOSUPP:
		cause = fmt.Sprintf("the KDC has no AES key of %q that this client can use", subject)
		remedy = "give the account AES keys and export a new keytab, or allow its types in permitted_enctypes and default_tgs_enctypes of krb5.conf"
	case code == errorcode.KDC_ERR_CLIENT_REVOKED, code == errorcode.KDC_ERR_NAME_EXP, code == errorcode.KDC_ERR_KEY_EXPIRED:
		cause, remedy = fmt.Sprintf("the account %q is locked, disabled or expired", k.who), "have the KDC's administrator restore it"
	case code == errorcode.KRB_AP_ERR_TKT_EXPIRED:
		cause, remedy = fmt.Sprintf("the login of %q has expired", k.who), "run kinit"
	}
	return nil, e.ErrorCode, refused(remedy, "%s", cause)
}
