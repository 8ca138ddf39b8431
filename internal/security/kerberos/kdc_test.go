package kerberos

import (
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

func TestReplyMustBelongToItsRequest(t *testing.T) {
	key, server, now := keytabOf("alice", 18).Entries[0].Key, granting("R.TEST", "R.TEST"), time.Now().UTC()
	req := messages.KDCReqBody{Nonce: 7, Realm: server.realm, SName: server.asService()}
	for _, tc := range []struct {
		nonce          int
		sealed, ticket principal
		want           bool
	}{
		{7, server, server, true},
		{8, server, server, false},
		{7, server, broker, false},
		{7, broker, broker, false},
		{7, granting("R.TEST", "OTHER"), server, false},
	} {
		part := messages.EncKDCRepPart{Key: key, Nonce: tc.nonce, Flags: types.NewKrbFlags(), AuthTime: now, EndTime: now,
			SRealm: tc.sealed.realm, SName: tc.sealed.asService()}
		rep := messages.KDCRepFields{Ticket: messages.Ticket{SName: tc.ticket.asService()},
			EncPart: must(crypto.GetEncryptedData(must(part.Marshal()), key, keyusage.AS_REP_ENCPART, 1))}
		if got := open(rep, req, key, keyusage.AS_REP_ENCPART) != nil; got != tc.want {
			t.Errorf("%+v: accepted is %v", tc, got)
		}
		rep.EncPart.Cipher = rep.EncPart.Cipher[:3]
		if open(rep, req, key, keyusage.AS_REP_ENCPART) != nil {
			t.Errorf("%+v: accepted although cut off", tc)
		}
	}
}
