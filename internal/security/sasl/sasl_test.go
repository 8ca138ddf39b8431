package sasl

import (
	"crypto/pbkdf2"
	"crypto/sha512"
	"encoding/base64"
	"fmt"
	"strings"
	"testing"
	"time"
)

// run feeds messages to an exchange and returns its last result.
func run(step Step, now time.Time, messages ...string) (r Result, err error) {
	for _, m := range messages {
		if r, err = step([]byte(m), now); r.Next == nil {
			break
		}
		step = r.Next
	}
	return r, err
}

// The exchange was recorded with Kafka 3.9.1.
func TestSCRAMVector(t *testing.T) {
	const (
		stored = "salt=aWloMGw0ODBsdDUwdWJuYXR6Mjh3bzdrMg==,stored_key=IvtQeJcf6+dU1GOOkn7+H3iVUuE1GTESZMu2PJuyMAg=," +
			"server_key=oA6mChH4qkDYq+behbsd/HGOhw+pQw593ux8+OpFA0E=,iterations=4096"
		nonce = "1lquivflneq0v41p1pc36r0s0n"
		first = "n,,n=carol,r=fyko+d2lbbFgONRv9qkxdawL"
		final = "c=biws,r=fyko+d2lbbFgONRv9qkxdawL" + nonce + ",p=ErzJ5ywa1QDc/jruJZCtGw8ALSHgj6Pja/RtGCCOy0s="
	)
	for _, c := range [][4]string{
		{"unchanged", "", "", "carol v=KCn/QTICcH8p2s6cptofEO1CmOdxAwyK3Dr5oMWj2xo= <nil>"},
		{"L-015 other nonce", "s0n,", "s0x,", "malformed"},
		{"other binding", "biws", "eSws", "malformed"},
		{"short proof", "p=ErzJ", "p=", "malformed"},
		{"wrong proof", "p=E", "p=F", "wrong password"},
		{"other identity", "n,,", "n,a=admin,", "another user"},
		{"few iterations", "4096", "1", "is invalid"},
		{"no key", "stored_key", "x", "is invalid"},
	} {
		t.Run(c[0], func(t *testing.T) {
			change := strings.NewReplacer(c[1], c[2]).Replace
			step := Mechanism{Name: SCRAMSHA256}.Start(func(string, string) string { return change(stored) }, nonce)
			r, err := run(step, time.Time{}, change(first), change(final))
			if got := fmt.Sprintf("%s %s %v", r.User, r.Reply, err); !strings.Contains(got, c[3]) {
				t.Errorf("got %q, want %q", got, c[3])
			}
		})
	}
}

func converse(t *testing.T, login *Login, step Step) {
	t.Helper()
	client, message, err := login.Authenticate(t.Context(), "")
	var r Result
	for ; err == nil && step != nil; step = r.Next {
		if r, err = step(message, time.Now()); err == nil {
			_, message, err = client.Challenge(r.Reply)
		}
	}
	if err != nil || r.User != login.User() {
		t.Errorf("user %q, %v", r.User, err)
	}
}

func TestSCRAMSHA512WithEscapedName(t *testing.T) {
	const user = "d,a=2Cv/é"
	salted, _ := pbkdf2.Key(sha512.New, "pä", []byte("salt"), 4096, sha512.Size)
	mac, b64 := (&scramServer{hash: sha512.New}).mac, base64.StdEncoding.EncodeToString
	key := sha512.Sum512(mac(salted, "Client Key"))
	users := map[string]string{SCRAMSHA512 + user: "salt=c2FsdA==,iterations=4096,stored_key=" + b64(key[:]) + ",server_key=" + b64(mac(salted, "Server Key"))}
	login, _ := PasswordLogin(SCRAMSHA512, user, "pä")
	converse(t, login, Mechanism{Name: SCRAMSHA512}.Start(func(m, u string) string { return users[m+u] }, "nonce"))
}

func TestUnconfiguredMechanismsAdmitNobody(t *testing.T) {
	for name, message := range map[string]string{Plain: "\x00a\x00b", SCRAMSHA256: "n,,n=a,r=b", "GSSAPI": ""} {
		if _, err := run(Mechanism{Name: name}.Start(nil, "n"), time.Time{}, message); err == nil {
			t.Errorf("%s went on", name)
		}
	}
}

func TestL017Tokens(t *testing.T) {
	b64 := func(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) }
	jwt := func(claims string) string { return b64(`{"alg":"none"}`) + "." + b64("{"+claims+"}") + "." }
	const good = `"sub":"a","exp":200`
	scoped := TokenRules{RequiredScope: []string{"x"}}
	for _, c := range []struct {
		rules              TokenRules
		actAs, token, want string
	}{
		{token: jwt(good), actAs: "a=a", want: "a until 200"},
		{token: jwt(good), actAs: "a=b", want: "another user"},
		{token: jwt(`"sub":"???>>>","exp":1e300`), want: "???>>> until 1099511627776"},
		{token: "garbage", want: "not an unsecured JWT"},
		{token: jwt(good) + "signature", want: "not an unsecured JWT"},
		{token: b64(`{"alg":"HS256"}`) + "." + b64("{"+good+"}") + ".", want: "not an unsecured JWT"},
		{token: jwt(`"exp":200`), want: "names no user"},
		{token: jwt(`"sub":"a"`), want: "times are invalid"},
		{token: jwt(good + `,"iat":101`), want: "in the future"},
		{token: jwt(`"sub":"a","exp":100`), want: "has expired"},
		{token: jwt(`"sub":"a","exp":100`), rules: TokenRules{ClockSkew: time.Second}, want: "a until 101"},
		{token: jwt(good + `,"scope":"x"`), rules: scoped, want: "a until 200"},
		{token: jwt(good + `,"scope":["y",{}]`), rules: scoped, want: "required scope"},
	} {
		r, err := run(c.rules.step, time.Unix(100, 0), "n,"+c.actAs+",\x01auth=Bearer "+c.token+"\x01\x01", "\x01")
		if got := fmt.Sprint(r.User, " until ", r.Expires.Unix(), err); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.token, got, c.want)
		}
	}
}

func TestTokenOptions(t *testing.T) {
	options := map[string]string{
		"unsecuredLoginPrincipalClaimName": "who", "unsecuredLoginStringClaim_who": "dan", "unsecuredLoginListClaim_may": "|x|y",
		"unsecuredLoginExtension_trace": "1", "unsecuredValidatorPrincipalClaimName": "who", "unsecuredValidatorScopeClaimName": "may",
		"unsecuredValidatorRequiredScope": "y x", "unsecuredValidatorAllowableClockSkewMs": "1000",
	}
	rules, err := ParseTokenRules(options)
	if err != nil || len(rules.RequiredScope) != 2 || rules.ClockSkew != time.Second {
		t.Fatal(rules, err)
	}
	login, err := TokenLogin(options)
	if err != nil {
		t.Fatal(err)
	}
	converse(t, login, rules.step)
	for _, key := range []string{"PrincipalClaimName", "LifetimeSeconds", "NumberClaim_n", "StringClaim_exp", "Extension_auth"} {
		if _, err := TokenLogin(map[string]string{"unsecuredLoginStringClaim_sub": "dan", "unsecuredLogin" + key: "x"}); err == nil {
			t.Errorf("%s=x was accepted", key)
		}
	}
}

func TestTokenFitsBothAlphabets(t *testing.T) {
	for _, user := range []string{"d???>>>", "~~~\x7f\x7f\x7f", "ÿÿÿ", `\?😿`} {
		login, err := TokenLogin(map[string]string{"unsecuredLoginStringClaim_sub": user})
		if err != nil {
			t.Fatal(err)
		}
		_, message, err := login.Authenticate(t.Context(), "")
		if err != nil || strings.ContainsAny(string(message), "-_+/") {
			t.Errorf("%q: message %q, %v", user, message, err)
		}
		if r, err := (TokenRules{}).step(message, time.Now()); err != nil || r.User != user {
			t.Errorf("%q: logged in as %q, %v", user, r.User, err)
		}
	}
}
